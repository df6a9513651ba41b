package rpc

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/internal/callopts"
)

// latePinset fails every pin when the context ends.
type latePinset struct {
	*mapPinset
	fails error
}

func (p latePinset) PinAndCommit(ctx context.Context, _ cid.Cid, _ clusterapi.PinMode, _ string,
	_ bool) (func(context.Context) error, error) {
	<-ctx.Done()
	return nil, p.fails
}

// A timeout during a fetch gives kubo's error. A timeout during the commit reports an unknown
// outcome.
func TestPinOutOfTime(t *testing.T) {
	for _, c := range []struct {
		name   string
		fails  error
		want   error
		refuse int // status; 0: kubo's own
	}{
		{"while blocks are fetched", fmt.Errorf("fetch it: %w", context.DeadlineExceeded),
			context.DeadlineExceeded, 0},
		{"while it is committed", consensus.ErrUnknownOutcome, consensus.ErrUnknownOutcome,
			http.StatusGatewayTimeout},
		{"without a leader", consensus.ErrNoLeader, consensus.ErrNoLeader, http.StatusServiceUnavailable},
	} {
		t.Run(c.name, func(t *testing.T) {
			node, _ := newNode(t)
			pending := &acks{}
			ctx := callopts.With(t.Context(), func(o *callOptions) { o.acks = pending })
			ctx, cancel := context.WithTimeout(ctx, 20*time.Millisecond)
			defer cancel()
			p := newClusterPinner(latePinset{newMapPinset(node.DAG), c.fails}, node.DAG)
			err := p.Pin(ctx, branch(t, "root"), true, "")
			if !errors.Is(err, c.want) || err.Error() != c.want.Error() {
				t.Errorf("says %q, want %q", err, c.want)
			}
			if pending.failureStatus != c.refuse {
				t.Errorf("the status is %d, want %d", pending.failureStatus, c.refuse)
			}
		})
	}
}
