package quickest

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/internal/syncs"
)

var errDown = errors.New("the member is down")

// A request calls no more members than it needs. When the preferred one gets slow, fails or hangs,
// the requests soon prefer the other one. The times are virtual.
func TestRequestsPreferTheQuickestMember(t *testing.T) {
	const quick, usual = time.Millisecond, 2 * time.Millisecond
	for name, later := range map[string]struct {
		delay time.Duration
		err   error
		worst time.Duration // of one request after the change
		slow  int           // the most requests that may take longer than usual
	}{
		"slower": {delay: 10 * time.Millisecond, worst: 10 * time.Millisecond, slow: rerankEvery},
		"fails":  {delay: quick, err: errDown, worst: quick + usual, slow: 1},
		"hangs":  {delay: time.Hour, worst: hedgeDelay + usual, slow: 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var r Ranking
				var called atomic.Int32
				delays := map[peer.ID]time.Duration{"a": usual, "b": quick}
				errs := make(map[peer.ID]error)
				send := func() time.Duration {
					began := time.Now()
					n, failures := r.Send(t.Context(), Request{Members: []peer.ID{"a", "b"}, Need: 1,
						Call: func(ctx context.Context, id peer.ID) error {
							called.Add(1)
							if !syncs.Sleep(ctx, delays[id]) {
								return ctx.Err()
							}
							return errs[id]
						}})
					if n != 1 {
						t.Fatalf("%d members succeeded: %v", n, failures)
					}
					return time.Since(began)
				}
				for range 10 {
					if took := send(); took != quick {
						t.Errorf("a request took %s, want %s", took, quick)
					}
				}
				if n := called.Load(); n != 11 {
					t.Errorf("ten requests asked %d times, want 11", n)
				}
				delays["b"], errs["b"] = later.delay, later.err
				slow := 0
				for range 3 * rerankEvery {
					took := send()
					if took > usual {
						slow++
					}
					if took > later.worst || slow > later.slow {
						t.Fatalf("a request took %s, and %d were slow", took, slow)
					}
				}
			})
		})
	}
}

// A request for two of four members ends as soon as its outcome is known, and cancels the others.
func TestRequestsEndWithTheirOutcome(t *testing.T) {
	for name, c := range map[string]struct {
		outcomes          map[peer.ID]error // the other members hang
		succeeded, failed int
	}{
		"two succeed":          {map[peer.ID]error{"c": nil, "d": nil}, 2, 0},
		"the last two succeed": {map[peer.ID]error{"a": errDown, "b": errDown, "c": nil, "d": nil}, 2, 2},
		"three fail":           {map[peer.ID]error{"a": errDown, "b": errDown, "d": errDown}, 0, 3},
	} {
		synctest.Test(t, func(t *testing.T) {
			succeeded, failures := new(Ranking).Send(t.Context(), Request{
				Members: []peer.ID{"a", "b", "c", "d"}, Need: 2,
				GiveUp: func(failures []error) bool { return len(failures) > 2 },
				Call: func(ctx context.Context, id peer.ID) error {
					err, replies := c.outcomes[id]
					if !replies {
						<-ctx.Done()
					} else if err == nil {
						syncs.Sleep(ctx, time.Millisecond) // after the failures
					}
					return err
				}})
			if succeeded != c.succeeded || len(failures) != c.failed {
				t.Errorf("%s: %d succeeded, and the failures are %v", name, succeeded, failures)
			}
		})
	}
}
