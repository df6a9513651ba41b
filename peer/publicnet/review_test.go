package publicnet

import (
	"context"
	"testing"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/test/testkit"
)

// A new pin is not overdue, and neither is one that other members announce.
func TestOverdueAfterTwoReviews(t *testing.T) {
	s := newService(t)
	_, mine, others := testkit.Tree(t, "late")
	pinLocally(t, s, mine.Cid())
	pinLocally(t, s, others.Cid())
	s.o.Holders = func(_ context.Context, c cid.Cid) ([]peer.ID, error) {
		return map[cid.Cid][]peer.ID{mine.Cid(): {self}, others.Cid(): {"other"}}[c], nil
	}
	late := cid.NewSet()
	for want := range 2 {
		var err error
		late, err = s.countOverdue(t.Context(), late)
		if v := s.Health(); err != nil || v.Overdue != want || v.Waiting != 1 {
			t.Errorf("got %+v, want %d overdue pins and one waiting: %v", v, want, err)
		}
	}
}
