package holdings

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/internal/syncs"
)

// A count asks no more holders than it needs. When the preferred one gets slow, fails or hangs, the
// counts soon prefer the other one. The times are virtual.
func TestCountsAskTheQuickestHolder(t *testing.T) {
	const quick, usual = time.Millisecond, 2 * time.Millisecond
	for name, later := range map[string]struct {
		delay time.Duration
		err   error
		worst time.Duration // of one count after the change
		slow  int           // the most counts that may take longer than usual
	}{
		"slower": {delay: 10 * time.Millisecond, worst: 10 * time.Millisecond, slow: raceEvery},
		"fails":  {delay: quick, err: errNoCopy, worst: quick + usual, slow: 1},
		"hangs":  {delay: time.Hour, worst: askOthersAfter + usual, slow: 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var r ranking
				var asked atomic.Int32
				delays := map[peer.ID]time.Duration{"a": usual, "b": quick}
				errs := make(map[peer.ID]error)
				count := func() time.Duration {
					began := time.Now()
					held, err := r.countCopies(t.Context(), []peer.ID{"a", "b"}, 1, 2,
						func(ctx context.Context, id peer.ID) error {
							asked.Add(1)
							if !syncs.Sleep(ctx, delays[id]) {
								return ctx.Err()
							}
							return errs[id]
						})
					if held != 2 {
						t.Fatalf("counted %d copies: %v", held, err)
					}
					return time.Since(began)
				}
				for range 10 {
					if took := count(); took != quick {
						t.Errorf("a count took %s, want %s", took, quick)
					}
				}
				if n := asked.Load(); n != 11 {
					t.Errorf("ten counts asked %d times, want 11", n)
				}
				delays["b"], errs["b"] = later.delay, later.err
				slow := 0
				for range 3 * raceEvery {
					took := count()
					if took > usual {
						slow++
					}
					if took > later.worst || slow > later.slow {
						t.Fatalf("a count took %s, and %d were slow", took, slow)
					}
				}
			})
		})
	}
}
