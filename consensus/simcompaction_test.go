package consensus

import (
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/pintest"
	"github.com/underlay/underlay/test/testkit/sim"
)

// grownCluster is a simulated cluster of one peer, with a snapshot of many pins.
type grownCluster struct {
	*world
	t      *testing.T
	first  *simPeer
	free   atomic.Int64 // free space of each disk
	writes int
}

const (
	grownSnapshotEntries = 32
	grownWriteInterval   = 5 * time.Millisecond
)

// inGrownClusters runs a script at two sizes of the state.
func inGrownClusters(t *testing.T, script func(g *grownCluster)) {
	for _, pins := range []int{1000, 4000} {
		t.Run(fmt.Sprint(pins, " pins"), func(t *testing.T) { inGrownCluster(t, pins, script) })
	}
}

func inGrownCluster(t *testing.T, pins int, script func(g *grownCluster)) {
	synctest.Test(t, func(t *testing.T) {
		g := &grownCluster{t: t}
		g.free.Store(1 << 40)
		var err error
		g.world, err = newWorld(1, 1, simSabotage{}, func(o *Options) {
			o.Heartbeat, o.CommitTimeout, o.MinFree = time.Second, 20*time.Second, 1
			o.SnapshotEntries, o.TrailingEntries = grownSnapshotEntries, grownSnapshotEntries/2
			o.snapshotWeight = 2 * grownSnapshotEntries * minEntryWeight
			o.SnapshotInterval, o.Stabilization = 4*grownWriteInterval, time.Minute
			o.freeBytes = func(string) (int64, error) { return g.free.Load(), nil }
		})
		testkit.Must(t, err)
		defer func() {
			g.close()
			testkit.Must(t, errors.Join(g.faults...))
		}()
		g.first = g.peers[0]
		ops := make([]pinset.Op, pins)
		for i := range ops {
			ops[i] = pinset.PinOp(pintest.Plain(-1 - i))
		}
		_, err = g.first.up().Commit(limit(t), CommitOptions{}, ops...)
		testkit.Must(t, err)
		g.writeUntilSnapshot()
		script(g)
		g.checkEqual()
	})
}

// write adds one pin, and waits in virtual time until the next write is due.
func (g *grownCluster) write() {
	g.writes++
	_, err := g.first.up().Commit(authz.AsOperator(g.t.Context()), CommitOptions{},
		pinset.PinOp(pintest.Plain(g.writes)))
	testkit.Must(g.t, err)
	time.Sleep(grownWriteInterval)
}

// writeUntilSnapshot writes until the first peer has taken a snapshot, and returns how often.
func (g *grownCluster) writeUntilSnapshot() (writes int) {
	written := func() int64 { return g.first.up().counters.snapshotBytesWritten.Load() }
	for before := written(); written() == before; writes++ {
		if writes > 5000 {
			g.t.Fatalf("no snapshot after %d writes", writes)
		}
		g.write()
	}
	return writes
}

func (g *grownCluster) snapshotBytes() int64 { return g.first.up().Stats().SnapshotBytes }

// join adds a member, which calls received when it has stored a snapshot.
func (g *grownCluster) join(received func()) *simPeer {
	disk, err := sim.NewDisk(simDir + "/" + stateDir)
	testkit.Must(g.t, err)
	p := &simPeer{w: g.world, id: pintest.Peer(1), disk: disk, turn: make(chan struct{}, 1)}
	g.opts.Observe.Snapshot = func(float64) { received() }
	g.peers = append(g.peers, p)
	g.healNetwork()
	g.startAgain(p)
	testkit.Must(g.t, g.first.up().AddPeer(limit(g.t), p.id))
	return p
}

func TestSnapshotBytesForEachWriteDoNotGrow(t *testing.T) {
	inGrownClusters(t, func(g *grownCluster) {
		writes := g.writeUntilSnapshot()
		if each := g.snapshotBytes() / int64(writes); each > 1024 {
			g.t.Errorf("%d bytes of snapshots for each write, want at most 1024", each)
		}
	})
}

func TestSmallStateGetsSnapshotsByEntries(t *testing.T) {
	inGrownCluster(t, 1, func(g *grownCluster) {
		if n := g.writeUntilSnapshot(); n < grownSnapshotEntries-1 || n > grownSnapshotEntries+10 {
			g.t.Errorf("a snapshot after %d writes, want about %d", n, grownSnapshotEntries)
		}
	})
}

// A few large entries cause a snapshot, and do not stay in the log as trailing entries.
func TestLargeEntriesAreCompacted(t *testing.T) {
	inGrownCluster(t, 1, func(g *grownCluster) {
		large := pintest.Plain(0)
		large.Metadata = map[string]string{"text": fmt.Sprintf("%*s", g.opts.snapshotWeight/2, "")}
		for range 8 {
			_, err := g.first.up().Commit(limit(g.t), CommitOptions{}, pinset.PinOp(large))
			testkit.Must(g.t, err)
		}
		eventually(g.t, func() bool { return len(g.first.disk.Entries()) <= 2 })
	})
}

func TestSnapshotIsTakenEarlyOnAFillingDisk(t *testing.T) {
	inGrownCluster(t, 4000, func(g *grownCluster) {
		free := 2 * g.snapshotBytes()
		g.free.Store(free)
		time.Sleep(2 * diskInterval) // in virtual time
		writes := g.writeUntilSnapshot()
		if needed := int64(writes)*minEntryWeight + g.snapshotBytes(); needed > free {
			g.t.Errorf("the log and the snapshot needed %d bytes, of %d free ones", needed, free)
		}
		if writes < 2*grownSnapshotEntries {
			g.t.Errorf("a snapshot after only %d writes, although there was space for more", writes)
		}
	})
}

// Each installation lasts until the leader has taken its next snapshot. The member still needs
// only one.
func TestNewMemberCatchesUpUnderWrites(t *testing.T) {
	inGrownClusters(t, func(g *grownCluster) {
		proceed := make(chan struct{})
		member := g.join(func() { <-proceed })
		g.writeUntilSnapshot()
		for range 2 * grownSnapshotEntries {
			g.write()
		}
		close(proceed)
		for goal := g.first.up().Applied(); member.up().Applied() < goal; {
			g.write()
		}
		if n := g.restores(); n != 1 {
			g.t.Errorf("the new member has installed %d snapshots, want 1", n)
		}
	})
}

func TestSlowMemberRetainsABoundedLog(t *testing.T) {
	inGrownCluster(t, 1000, func(g *grownCluster) {
		member := g.join(func() {})
		eventually(g.t, func() bool { return member.up().Applied() == g.first.up().Applied() })
		member.disk.Hang()
		defer member.disk.Thaw()
		reached := member.up().Applied()
		for range 5 {
			g.writeUntilSnapshot()
			weight := int64(len(g.first.disk.Entries())) * minEntryWeight
			if most := 2*g.snapshotBytes() + g.opts.snapshotWeight; weight > most {
				g.t.Errorf("the log weighs %d bytes, want at most %d", weight, most)
			}
		}
		if first := g.first.disk.Entries()[0].Index; first <= reached {
			g.t.Errorf("the log begins at %d, and the member is at %d", first, reached)
		}
		member.disk.Thaw()
		eventually(g.t, func() bool { return member.up().Applied() == g.first.up().Applied() })
	})
}
