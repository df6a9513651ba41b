package pinservice

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/leadertask"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/peer/pins/pinstatus"
	"github.com/underlay/underlay/test/testkit"
)

// waiting counts the CIDs that are not known to be held.
func (r *rig) waiting() int {
	n := 0
	for key := range r.stored() {
		if strings.HasPrefix(key, markerSpace) {
			n++
		}
	}
	return n
}

// The leader settles held pins by itself, and a follower does not.
func TestSettling(t *testing.T) {
	r := newRig(t)
	ctx, cancel := context.WithCancel(authz.AsOperator(t.Context()))
	served := make(chan error, 1)
	go func() { served <- leadertask.Serve(ctx, r, slog.New(slog.DiscardHandler), r.SettleTask()) }()
	late := cidOf(t, 1)
	r.cluster.becomes(late, pinstatus.Holder{Status: clusterapi.TrackerStatusPinning})
	r.post(cidOf(t, 0), "")
	r.post(late, "")
	testkit.Eventually(t, timeout, "one waits", func() bool { return r.waiting() == 1 })
	r.cluster.becomes(late, pinstatus.Holder{Status: clusterapi.TrackerStatusPinned})
	testkit.Eventually(t, timeout, "none waits", func() bool { return r.waiting() == 0 })
	r.post(cidOf(t, 2), "later")
	testkit.Eventually(t, timeout, "none waits again", func() bool { return r.waiting() == 0 })

	r.cluster.follows.Store(true)
	asked := r.cluster.queries()
	r.post(cidOf(t, 3), "")
	testkit.Eventually(t, timeout, "the follower looks on", func() bool {
		now, err := r.NextValues(authz.AsOperator(t.Context()), space.PSA, 0)
		return err == nil && now > 0
	})
	cancel()
	select {
	case err := <-served:
		if err != nil {
			t.Errorf("serve: %v", err)
		}
	case <-time.After(timeout):
		t.Fatal("it does not end")
	}
	if r.waiting() != 1 || r.cluster.queries() != asked {
		t.Errorf("a follower settled pins: %d wait, %d queries", r.waiting(),
			r.cluster.queries()-asked)
	}
}
