package itest

import (
	"context"
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/underlay/underlay/test/testkit"
)

// Floods fill the queues of their addresses. They get no more than their rate, and otherwise 429.
func attackFlood(t testing.TB) {
	const rate, each = 2, 50
	addresses := testkit.Scaled(4, 60)
	needFiles(t)
	x := StartTarget(t, "--gateway-client-rate", fmt.Sprint(rate), "--gateway-client-burst", "1")
	x.Withstand(200, func(ctx context.Context, ready func()) error {
		var got statusCounts
		began := time.Now()
		crowd(ctx, addresses, each, func(ctx context.Context, a *attacker, _ int) {
			if got.add(a.fetch(ctx, x.good, 1<<20)) == addresses*each {
				ready()
			}
			pause(ctx, time.Second/2)
		})
		t.Logf("answers by status: %v", got.seen)
		most := addresses * (1 + int(rate*time.Since(began).Seconds()))
		if got.seen[http.StatusOK] > most || got.seen[http.StatusTooManyRequests] == 0 {
			return fmt.Errorf("statuses of a flood: %v, want 429, and at most %d times 200", got.seen, most)
		}
		return nil
	})
}
