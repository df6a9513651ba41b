package overview

import (
	"context"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/pins/pinstatus"
	"github.com/underlay/underlay/test/testkit/pintest"
)

// slowPins is a pinset whose recounts take a minute.
type slowPins struct {
	Pins     // nil: the methods that a recount does not use
	count    int
	recounts atomic.Int32
}

func (p *slowPins) Totals() pinset.Totals {
	return pinset.Totals{Groups: []pinset.Group{{Pins: p.count}}}
}

func (p *slowPins) StatusAll(ctx context.Context, _ clusterapi.TrackerStatus,
	_ func(pinstatus.Status) error) error {
	p.recounts.Add(1)
	syncs.Sleep(ctx, time.Minute)
	return ctx.Err()
}

// An overview asks each second while a backlog is unknown.
func TestRecountsAreRare(t *testing.T) {
	for name, row := range map[string]struct{ pins, seconds, recounts int }{
		"few pins are counted at once":     {pins: 1000, seconds: 1, recounts: 1},
		"a long pause follows":             {pins: 1000, seconds: 1200, recounts: 1},
		"many pins wait for the scan":      {pins: 1_000_000, seconds: 30, recounts: 0},
		"the scan takes longer than usual": {pins: 1_000_000, seconds: 50, recounts: 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			pins := &slowPins{count: row.pins}
			c := newRecounter(pins, slog.New(slog.DiscardHandler))
			go c.serve(t.Context()) // synctest waits for it
			for range row.seconds {
				c.request([]memberState{{id: pintest.Peer(1)}})
				time.Sleep(time.Second) // of the fake clock
			}
			time.Sleep(30 * time.Second)
			if got := int(pins.recounts.Load()); got != row.recounts {
				t.Errorf("%s: %d recounts, want %d", name, got, row.recounts)
			}
		})
	}
}
