package bitswapserver

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/underlay/underlay/internal/traffic"
)

// Two hundred clients want more than the rate allows. Whether they wait or keep giving up, the
// whole rate goes into complete blocks, which leave evenly.
func TestManyClientsAtALowRate(t *testing.T) {
	const clients, rate, blockSize, seconds = 200, 1 << 20, 1 << 20, 120
	for _, patience := range []time.Duration{5 * time.Second, 30 * time.Second, time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			meter := traffic.Open(t.Context(), traffic.Options{Limits: traffic.Limits{Rate: rate},
				Logger: slog.New(slog.DiscardHandler)})
			defer meter.Close()
			b := newBudget(Limit{Meter: meter})
			ctx, stop := context.WithCancel(t.Context())
			var running sync.WaitGroup
			defer running.Wait()
			defer stop()
			var blocks atomic.Int64
			for i := range clients {
				running.Go(func() {
					<-time.After(time.Duration(i) * 5 * time.Second / clients)
					flow := meter.Begin(traffic.Recipient{Client: traffic.Client{Peer: fmt.Sprint(i)}})
					for ctx.Err() == nil {
						attempt, giveUp := context.WithTimeout(ctx, patience)
						if b.pay(attempt, &flow, func(int) int { return blockSize }) == nil {
							blocks.Add(1)
						}
						giveUp()
					}
				})
			}
			for due := int64(10); due <= seconds; due += 10 {
				<-time.After(10 * time.Second)
				if got := blocks.Load(); got > due || got < due-2*maxPayers {
					t.Fatalf("with a patience of %s: %d blocks after %d s", patience, got, due)
				}
			}
		})
	}
}
