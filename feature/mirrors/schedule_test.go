package mirrors

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/leadertask"
	"github.com/underlay/underlay/test/testkit"
)

func TestLeaderFollowsSourcesAndCompletesRemovals(t *testing.T) {
	f := newFixture(t)
	var leader sync.WaitGroup
	defer leader.Wait()
	ctx, stop := context.WithCancel(f.ctx)
	defer stop()
	leader.Go(func() { _ = leadertask.Serve(ctx, f.m.peer.Leadership(), f.m.o.Logger, f.m.task()) })
	holds := func(pieces int) func() bool {
		return func() bool { r := f.record(); return !r.Refreshing && r.Totals.Held.Pieces == pieces }
	}

	var hanging atomic.Int32
	f.serve(func(_ http.ResponseWriter, r *http.Request) {
		hanging.Add(1)
		defer hanging.Add(-1)
		<-r.Context().Done()
	})
	_, err := f.m.Start(f.ctx, api.MirrorRequest{Name: "other", Source: f.url}, true)
	testkit.Must(t, err)
	testkit.Await(t, "a refresh hangs", func() bool { return hanging.Load() == 1 })
	roots := f.leaves(3)
	f.serveText(lines(roots[0]))
	_, err = f.m.Start(f.ctx, api.MirrorRequest{Name: "m", Source: f.url}, true)
	testkit.Must(t, err)
	testkit.Await(t, "a second mirror fills meanwhile", holds(1))
	_, err = f.m.Remove(f.ctx, "other")
	testkit.Must(t, err)
	testkit.Await(t, "the removal cancels the refresh", func() bool { return hanging.Load() == 0 })

	f.serveText(lines(roots...))
	f.pass(defaultEvery)
	testkit.Await(t, "the mirror follows the change", holds(3))

	testkit.Must(t, f.m.update(f.ctx, f.record(), func(m *mirror) { m.restart(); m.Removing = true }))
	testkit.Await(t, "the mirror is gone", func() bool { return f.record().Name == "" })
	if left := f.pins(); len(left) > 0 {
		t.Errorf("these pins are left: %v", left)
	}
}

func TestLongRefreshReadsItsSourceAgain(t *testing.T) {
	f := newFixture(t)
	roots := f.leaves(2)
	testkit.Must(t, f.m.peer.Node().Blockstore.DeleteBlock(f.ctx, roots[0].Cid()))
	var reads atomic.Int32
	f.serve(func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, lines(roots[min(reads.Add(1)-1, 1)]))
	})
	f.m.bounds.fetchTime = 500 * time.Millisecond
	f.expectState(f.start(api.MirrorRequest{Source: f.url}), api.MirrorComplete)
	f.expectWhole(f.pinned(), roots[1])
}
