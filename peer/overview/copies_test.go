package overview_test

import (
	"context"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/peer/overview"
	"github.com/underlay/underlay/peer/pins/pinstatus"
)

// statuses has a string for each pin, with a letter for its state on each of the peers a, b and c.
type statuses []string

// StatusAll implements overview.Statuses.
func (s statuses) StatusAll(_ context.Context, _ api.TrackerStatus,
	f func(pinstatus.Status) error) error {
	letters := map[rune]api.TrackerStatus{'h': api.TrackerStatusPinned,
		'f': api.TrackerStatusPinning, 'd': api.TrackerStatusClusterError,
		'r': api.TrackerStatusRemote, 's': api.TrackerStatusSharded}
	for _, pin := range s {
		info := pinstatus.Status{GlobalPinInfo: api.GlobalPinInfo{
			PeerMap: make(map[string]api.PinInfoShort)}}
		for i, letter := range pin {
			id := peer.ID(rune('a' + i))
			if letter == '-' { // down, and not assigned to the pin
				letter = 'd'
			} else if letter != 'r' {
				info.Allocations = append(info.Allocations, id)
			}
			info.PeerMap[id.String()] = api.PinInfoShort{Status: letters[letter]}
		}
		if err := f(info); err != nil {
			return err
		}
	}
	return nil
}

// counter returns a counter that runs until the test ends.
func counter(t *testing.T, s statuses) *overview.Counter {
	c := overview.NewCounter(s, slog.New(slog.DiscardHandler))
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error)
	go func() { done <- c.Serve(ctx) }()
	t.Cleanup(func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	return c
}

// Only copies on assigned and reachable peers count.
func TestCopies(t *testing.T) {
	c := counter(t, statuses{"hhh", "hhd", "hfr", "hr-", "ddd", "fd-", "fff", "fr-", "sss"})
	got := c.Copies(t.Context(), "a b")
	if got == nil || *got != (wire.Copies{Away: 2, Incomplete: 2, Single: 2}) {
		t.Fatalf("%+v", got)
	}
	// When a peer is lost, there is a new count at once.
	if got := c.Copies(t.Context(), "a"); got == nil {
		t.Error("nothing was counted")
	}
}

// The first overview after a long time does not show the count of that time.
func TestCountExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pins := statuses{"hhh"}
		c := counter(t, pins)
		c.Copies(t.Context(), "a b c")
		time.Sleep(time.Hour) // of the fake clock
		synctest.Wait()
		pins[0] = "fff"
		if got := c.Copies(t.Context(), "a b c"); got == nil || got.Incomplete != 1 {
			t.Errorf("%+v", got)
		}
	})
}
