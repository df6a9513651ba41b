package reconcile

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/test/testkit"
)

// While pins wait, a few searches outlast the short timeout. Their success extends further ones.
func TestSlowSourceBesideWaitingPins(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRig(t)
		lane := g.lanes[scanned]
		pins, blocks := smallPins(8 * scannedSearches)
		g.startWithPins(pins)
		g.eventually("the other first searches have given up", func() bool {
			return g.Unfinished().Failed >= scannedSearches-freeExtensions
		})
		var slow []int
		g.eventually("only the extended ones are older than the short timeout", func() bool {
			slow = nil
			for i, pin := range pins {
				op, _ := g.operation(pin.Cid.Cid)
				if op.shownStatus() == clusterapi.TrackerStatusPinning &&
					time.Since(op.since) > searchTimeoutMin*3/2 {
					slow = append(slow, i)
				}
			}
			return len(slow) == freeExtensions
		})
		for _, i := range slow {
			g.supply(blocks[i])
			g.awaitLocal(pins[i], clusterapi.IPFSPinStatusRecursive)
		}
		g.eventually("more searches are extended", func() bool {
			lane.mu.Lock()
			defer lane.mu.Unlock()
			return lane.extended > freeExtensions
		})
	})
}

// A new peer could not ask one member, such as its predecessor. Its filling ends without a search
// once all members have been asked, and not before it has their content.
func TestFillingWithAMissedMember(t *testing.T) {
	const missed = peer.ID("the missed member")
	for name, row := range map[string]struct{ searched, returns bool }{
		"it leaves":                 {},
		"it leaves during searches": {searched: true},
		"it returns":                {returns: true},
	} {
		runVirtual(t, name, func(t *testing.T) {
			g := newRig(t)
			var members atomic.Pointer[[]peer.ID]
			members.Store(&[]peer.ID{self, other, missed})
			g.members = func(context.Context) ([]peer.ID, error) { return *members.Load(), nil }
			g.addMember(nil)
			pins, blocks := smallPins(10)
			if !row.searched {
				g.stopSearches()
			}
			g.startWithPins(pins)
			g.eventually("all pins wait", func() bool {
				return g.lanes[scanned].len() == len(pins) || !slices.ContainsFunc(pins,
					func(pin clusterapi.Pin) bool { return !g.isSearched(pin.Cid.Cid) })
			})
			if !g.Backfilling() {
				t.Fatal("the filling has ended, although a member may have the pins")
			}
			if row.returns {
				g.addMember(blocks[:5])
			} else {
				members.Store(&[]peer.ID{self, other})
			}
			g.eventually("the filling ends", func() bool { return !g.Backfilling() })
			for _, pin := range pins[:5] {
				if row.returns && g.local(pin) != clusterapi.IPFSPinStatusRecursive {
					t.Errorf("the filling has ended without %s", pin.Cid)
				}
			}
		})
	}
}

// The member that was asked leaves, so the numbers of asked and of other members are now equal.
func TestFillingLastsWhileTheMissedMemberStays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRig(t)
		g.members = twoMembers
		g.check.add(testCid(1))
		g.check.missedMember(testCid(1))
		g.retryWithAllMembers(t.Context())
		if !g.Backfilling() || g.queue.len() != 0 {
			t.Errorf("the filling has ended, or %d pins are queued in vain", g.queue.len())
		}
	})
}

// A request for a waiting or failed pin starts its search, although its lane does not move.
func TestRequestedPinIsSearchedAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		requests := map[string]func(*rig, clusterapi.Pin){
			"recover": func(g *rig, pin clusterapi.Pin) {
				_, err := g.Recover(g.t.Context(), pin.Cid)
				testkit.Must(g.t, err)
			},
			"pinned again": func(g *rig, pin clusterapi.Pin) { g.feed.set(pin) },
		}
		g := newRig(t)
		for why := range triggerCount {
			occupy(g.lanes[why])
		}
		pins, blocks := smallPins(3 * len(requests))
		g.startWithPins(pins[:2*len(requests)])
		g.feed.set(pins[2*len(requests):]...)
		g.eventually("all pins wait", func() bool {
			return g.lanes[scanned].len()+g.lanes[changed].len() == len(pins)
		})
		for _, pin := range pins[:len(requests)] {
			g.finishAttempt(pin.Cid.Cid, errOthersWait)
		}
		next := 0
		for _, state := range []string{"failed", "found by a scan", "new"} {
			for name, request := range requests {
				request(g, pins[next])
				g.eventually(state+", "+name, func() bool { return g.isSearched(pins[next].Cid.Cid) })
				g.supply(blocks[next])
				g.awaitLocal(pins[next], clusterapi.IPFSPinStatusRecursive)
				next++
			}
		}
	})
}

// The cluster is asked again for all waiting pins, without their probes. The pins that are
// still unavailable stay out of the lanes for new and for requested pins.
func TestAllWaitingPinsAreRetried(t *testing.T) {
	for name, retry := range map[string]func(*rig){
		"recover": func(g *rig) {
			ignore := func(clusterapi.PinInfo) error { return nil }
			testkit.Must(g.t, g.RecoverAllLocal(g.t.Context(), ignore))
		},
		"restored pins": func(g *rig) { g.RetryMissing(0) },
		"older pins":    func(g *rig) { g.RetryMissing(g.feed.index()) },
	} {
		runVirtual(t, name, func(t *testing.T) {
			g := newRig(t)
			g.stopSearches()
			pins, blocks := smallPins(100)
			g.feed.set(pins...)
			g.startWithPins(pins)
			g.eventually("all pins wait", func() bool { return g.lanes[scanned].len() == len(pins) })
			awaitPauseOfProbes()
			const found = 50
			g.add(blocks[:found]...)
			retry(g)
			g.eventually("only the others wait", func() bool {
				return g.Unfinished().Queued == len(pins)-found && g.queue.len() == 0 &&
					g.lanes[scanned].len() == len(pins)-found
			})
		})
	}
}

// A flood of repeats empties the lane for new pins. Its running searches must still end early, or
// they would hold the slots of a gateway for a minute. The search for a new pin goes on.
func TestRepeatedPinsEndTheirSearchesWhileOthersWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRig(t)
		occupy(g.lanes[repeated])
		pins, blocks := smallPins(newSearches + 1)
		g.startWithPins(nil)
		g.eventually("the scan has ended", func() bool { return g.scansDone.Load() > 0 })
		first := len(pins) - 1
		g.feed.set(pins[first])
		g.eventually("it is searched", func() bool { return g.isSearched(pins[first].Cid.Cid) })
		g.feed.set(pins[:first]...)
		g.eventually("the lane is full, and one pin waits", func() bool {
			return len(g.lanes[changed].running) == newSearches && g.lanes[changed].len() == 1
		})
		g.feed.set(pins[:first]...)
		g.eventually("all but the extended ones wait as repeated requests", func() bool {
			return g.lanes[repeated].len() == first-freeExtensions
		})
		if op, _ := g.operation(pins[first].Cid.Cid); op.attempts > 0 {
			t.Fatalf("the search for the new pin has ended: %v", op.err)
		}
		g.supply(blocks[first])
		g.awaitLocal(pins[first], clusterapi.IPFSPinStatusRecursive)
	})
}
