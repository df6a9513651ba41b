package reconcile

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/ipld/merkledag"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/test/testkit"
)

func twoMembers(context.Context) ([]peer.ID, error) { return []peer.ID{self, other}, nil }

// startWithPins starts the reconciler, whose first scan finds the pins.
func (r *rig) startWithPins(pins []clusterapi.Pin) {
	r.feed.replace(pins...)
	close(r.feed.ready)
	r.serve()
	r.within(bulkTimeout, "the members were asked for all pins", func() bool {
		return r.Checked() == nil && r.queue.len() == 0 && !r.feed.UnhandledChanges().All
	})
}

// stopSearches occupies all lanes, as running searches would.
func (r *rig) stopSearches() {
	for _, lane := range r.lanes {
		occupy(lane)
	}
}

// awaitPauseOfProbes lets the virtual clock run until a round has probed up to 100 waiting pins.
// The next round begins more than testTimeout later. The first round may lack most of the pins.
func awaitPauseOfProbes() { time.Sleep(minProbeRound + 5*time.Second) }

func occupy(lane *searchLane) {
	for range cap(lane.running) {
		lane.running <- struct{}{}
	}
}

// wideTree returns a pin with more leaves than a fetch has workers, and its blocks, the root first.
func wideTree(t *testing.T, name string) (clusterapi.Pin, []ipld.Node) {
	root := merkledag.NodeWithData([]byte(name))
	blocks := []ipld.Node{root}
	for n := range 200 {
		leaf := merkledag.NewRawNode(append([]byte(name), byte(n)))
		testkit.Must(t, root.AddNodeLink("", leaf))
		blocks = append(blocks, leaf)
	}
	return tree{root: root}.pin(clusterapi.PinModeRecursive), blocks
}

// Thousands of unavailable pins, found by a scan or new, keep no other pin waiting.
func TestUnavailablePinsDelayNoOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRig(t)
		onMember, onOutsider := g.addMember(nil), g.node.connect(asOutsider, nil)
		g.members = twoMembers
		dead, _ := smallPins(3000)
		g.startWithPins(dead[:1500])
		g.eventually("the filling ends", func() bool { return !g.Backfilling() })
		g.feed.set(dead[1500:]...)
		for name, store := range map[string]func(...ipld.Node){"here": g.add, "member": onMember,
			"outside": onOutsider} {
			time.Sleep(time.Millisecond) // so that the next pin is the newest
			pin, blocks := wideTree(t, name)
			store(blocks...)
			g.feed.set(pin)
			g.awaitLocal(pin, clusterapi.IPFSPinStatusRecursive)
		}
		if waiting := g.lanes[changed].len(); waiting < 500 {
			t.Errorf("the pins are held only when %d of the new unavailable ones are left", waiting)
		}
		if fetching := g.Unfinished().Pinning; fetching > newSearches+scannedSearches+retrySearches {
			t.Errorf("%d pins are searched at a time", fetching)
		}
	})
}

// Attempts run side by side, and a waiting request moves its pin ahead. The newest pin is the one
// that was last requested, even if its attempt ends first.
func TestNewestPinDoesNotDependOnTheOrderOfAttempts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRig(t)
		pins, _ := smallPins(10)
		g.feed.set(pins...)
		close(g.feed.ready)
		for _, pin := range pins {
			g.queue.add(pin.Cid.Cid, changed)
			time.Sleep(time.Millisecond)
		}
		newest := pins[len(pins)/2].Cid.Cid
		g.queue.add(newest, changed)
		g.queue.promote(newest)
		for next, ok := g.queue.pop(); ok; next, ok = g.queue.pop() {
			testkit.Must(t, g.postpone(t.Context(), next, &ipfs.MissingError{Cid: next.cid}))
			time.Sleep(time.Millisecond)
		}
		lane := g.lanes[changed]
		if top := lane.accounts[""].pins[0]; top.cid != newest {
			t.Errorf("%s counts as newer than %s", top.cid, newest)
		}
	})
}

// A pin that waits for its search gets the blocks that a member has, or gets later.
func TestWaitingPinsComeFromMembers(t *testing.T) {
	for name, supply := range map[string]func(*rig, clusterapi.Pin, []ipld.Node){
		"a member returns": func(r *rig, _ clusterapi.Pin, blocks []ipld.Node) { r.addMember(blocks) },
		"they are stored here": func(g *rig, _ clusterapi.Pin, blocks []ipld.Node) {
			g.add(blocks...)
			time.Sleep(minProbeRound) // the next round finds them
		},
		"a request waits": func(g *rig, pin clusterapi.Pin, blocks []ipld.Node) {
			g.add(blocks...)
			if reply := g.await(pin, 0); !reply.Held {
				g.t.Errorf("the reply is %+v", reply)
			}
		},
	} {
		runVirtual(t, name, func(t *testing.T) {
			g := newRig(t)
			g.stopSearches()
			pin, blocks := wideTree(t, name)
			pins, _ := smallPins(10)
			pins = append(pins, pin)
			g.startWithPins(pins)
			g.eventually("all pins wait", func() bool { return g.lanes[scanned].len() == len(pins) })
			awaitPauseOfProbes()
			supply(g, pin, blocks)
			g.awaitLocal(pin, clusterapi.IPFSPinStatusRecursive)
			g.eventually("it leaves its lane", func() bool { return !g.lanes[scanned].has(pin.Cid.Cid) })
		})
	}
}

// The remains of a pin may be nowhere else, so a new peer copies them before its filling ends.
func TestPinWithHolesIsCopiedBeforeItsSearch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRig(t)
		g.stopSearches()
		g.members = twoMembers
		pin, blocks := wideTree(t, "holes")
		remains := slices.Concat(blocks[:1], blocks[2:100], blocks[150:])
		g.addMember(remains)
		g.startWithPins([]clusterapi.Pin{pin})
		g.eventually("the filling ends", func() bool { return !g.Backfilling() })
		for _, block := range remains {
			if !g.hasBlock(block) {
				t.Fatalf("block %s is not copied", block.Cid())
			}
		}
		if reply := g.await(pin, 0, time.Millisecond); !reply.Missing {
			t.Errorf("the reply is %+v", reply)
		}
	})
}

// After a restart, old unavailable pins are failing again at once. A retry by command goes first.
func TestOldUnavailablePinsKeepFailing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRig(t)
		pins, _ := smallPins(2 * minSummarized)
		young := pins[len(pins)-100:]
		for i := range len(pins) - len(young) {
			pins[i].Timestamp = time.Now().Add(-2 * oldPinAge)
		}
		g.startWithPins(pins)
		g.eventually("the old pins fail", func() bool {
			return g.Unfinished().Failed >= len(pins)-len(young)-2*scannedSearches
		})
		last := slices.IndexFunc(pins, func(pin clusterapi.Pin) bool {
			op, _ := g.operation(pin.Cid.Cid)
			return op.err == errOnNoMember && op.waitsForSearch()
		})
		_, err := g.Recover(t.Context(), pins[last].Cid)
		testkit.Must(t, err)
		g.eventually("it is searched", func() bool { return g.isSearched(pins[last].Cid.Cid) })
		for _, pin := range young {
			if op, _ := g.operation(pin.Cid.Cid); op.err == errOnNoMember {
				t.Fatalf("%s has failed before its first search", pin.Cid)
			}
		}
	})
}

// A backlog reads no unavailable pin, unless it is asked to list it.
func TestBacklogSumsUpUnavailablePins(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newRig(t)
		g.stopSearches()
		pins, _ := smallPins(2 * minSummarized)
		g.startWithPins(pins)
		g.eventually("all pins wait", func() bool { return g.lanes[scanned].len() == len(pins) })
		for _, row := range []struct {
			listed      Partitions
			changed     []clusterapi.Cid
			least, most int
		}{{0, nil, 0, 0}, {0, []clusterapi.Cid{pins[0].Cid}, 1, 1}, {1, nil, 1, len(pins) / 16},
			{AllPartitions, nil, len(pins), len(pins)}} {
			g.feed.mu.Lock()
			g.feed.taken.CIDs = row.changed
			g.feed.mu.Unlock()
			b, err := g.Backlog(t.Context(), BacklogQuery{Listed: row.listed})
			testkit.Must(t, err)
			listed, summed := 0, 0
			for _, cids := range b.Pins {
				listed += len(cids)
			}
			for _, group := range b.Unavailable {
				for _, count := range group.ByStatus {
					summed += count
				}
			}
			if !b.Known || listed+summed != len(pins) || listed < row.least || listed > row.most {
				t.Errorf("%+v: %d pins are listed, and %d summed up", row, listed, summed)
			}
		}
	})
}
