package sites

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"sync"
	"testing"

	"github.com/ipfs/boxo/path"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/peer/shared/keys"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/peertest"
)

// A version that races with the hand-over of its account is refused, and costs the giver nothing.
func TestVersionsDuringHandOver(t *testing.T) {
	t.Parallel()
	p := peertest.Start(t, nil)
	s, err := Open(p, Options{Logger: slog.New(slog.DiscardHandler)})
	testkit.Must(t, err)
	for label, race := range map[string]struct{ byKubo, decided bool }{
		"begun": {}, "decided": {decided: true},
		"kubo-begun": {byKubo: true}, "kubo-decided": {byKubo: true, decided: true},
	} {
		t.Run(label, func(t *testing.T) {
			must := func(_ any, err error) {
				if t.Helper(); err != nil {
					t.Fatal(err)
				}
			}
			ctx := authz.WithOwner(t.Context(), authz.Owner{Name: label, MaxPins: 9})
			first, second := peertest.AddTree(t, p, label)
			must(s.Change(ctx, label, api.NameRequest{Cid: first.Cid().String()}))
			c, err := s.begin(ctx, label, false)
			must(nil, err)
			if race.byKubo {
				op, err := s.o.IPNS.PublishOp(ctx, c.target.key, path.FromCid(second.Cid()))
				must(nil, err)
				c.record = []pinset.Op{op}
			}
			give := sync.OnceFunc(func() {
				must(p.HandOver(authz.AsOperator(ctx), label, authz.Owner{Name: "heir"}))
			})
			if !race.decided {
				give()
			}
			c.edit = func(_ context.Context, n *keys.Site) error {
				give()
				addVersion(n, versionAt(path.FromCid(second.Cid())))
				return nil
			}
			_, err = s.commit(ctx, c)
			if !errors.Is(err, consensus.ErrConflict) && httperr.Status(err) != http.StatusConflict {
				t.Errorf("got %v, want a conflict", err)
			}
			if used, err := p.Replicated().Usage(ctx, label); used.Pins > 0 || err != nil {
				t.Errorf("the giver pays for %d pins, %v", used.Pins, err)
			}
		})
	}
}
