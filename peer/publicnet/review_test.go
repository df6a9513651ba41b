package publicnet

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/peer/ipfs/dags"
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
	r := &reviewer{Service: s, late: new(dags.Visits)}
	for want := range 2 {
		err := r.countOverdue(t.Context())
		if v := s.Health(); err != nil || v.Overdue != want || v.Waiting != 1 {
			t.Errorf("got %+v, want %d overdue pins and one waiting: %v", v, want, err)
		}
	}
}

// A review fills only half of the backlog. It counts all late pins during an outage, and queues
// them all while the backlog moves.
func TestReviewKeepsTheBacklogShort(t *testing.T) {
	s := newService(t)
	s.o.Holders = func(context.Context, cid.Cid) ([]peer.ID, error) { return []peer.ID{self}, nil }
	s.backlog.limit = 8
	const pins = 20
	for n := range pins {
		_, leaf, _ := testkit.Tree(t, fmt.Sprint("late ", n))
		pinLocally(t, s, leaf.Cid())
	}
	r := &reviewer{Service: s, late: new(dags.Visits)}
	testkit.Must(t, r.countOverdue(t.Context()))
	testkit.Must(t, r.countOverdue(t.Context()))
	if v := s.Health(); v.Overdue != pins || v.Waiting != 4 {
		t.Errorf("during an outage: got %+v, want %d overdue pins and 4 waiting", v, pins)
	}

	r.patience = time.Minute
	reviewed := make(chan error, 1)
	go func() { reviewed <- r.countOverdue(t.Context()) }()
	queued := make(map[job]bool)
	testkit.Eventually(t, time.Minute, "all pins are queued", func() bool {
		ended := len(reviewed) > 0
		batch := s.backlog.take()
		for _, j := range batch {
			queued[j] = true
		}
		if s.backlog.finish(len(batch)); len(batch) > 4 {
			t.Errorf("the backlog had %d jobs", len(batch))
		}
		return ended && len(queued) == pins
	})
	testkit.Must(t, <-reviewed)
}
