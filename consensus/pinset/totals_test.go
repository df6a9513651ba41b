package pinset

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/pintest"
)

// keepTotals runs MaintainTotals until stop is called.
func keepTotals(t *testing.T, m *Machine) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error)
	go func() { done <- m.MaintainTotals(ctx) }()
	return func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	}
}

func randomPlacement(r *rand.Rand) Op {
	p := pintest.Plain(r.IntN(60))
	for _, n := range r.Perm(4)[:r.IntN(4)] {
		p.Allocations = append(p.Allocations, pintest.Peer(n))
		p.ReplicationFactorMin = 1 + r.IntN(2)
		p.ReplicationFactorMax = 3
	}
	if r.IntN(10) == 0 {
		p.Type = clusterapi.MetaType
	}
	// The last one mostly fails, which undoes an atomic call.
	return []Op{PinOp(p), PinOp(p), PinOp(p), UnpinOp(p.Cid), PinOp(p).IfRevision(0)}[r.IntN(5)]
}

func groupName(p clusterapi.Pin) string {
	return fmt.Sprint(p.Type, p.ReplicationFactorMin, p.ReplicationFactorMax,
		slices.Sorted(slices.Values(p.Allocations)))
}

func compareTotals(t *testing.T, m *Machine, totals Totals) {
	t.Helper()
	got, want := make(map[string]int), make(map[string]int)
	for _, g := range totals.Groups {
		got[groupName(g.Template)] = g.Pins
	}
	for _, p := range pintest.List(t, m) {
		want[groupName(p)]++
	}
	if !maps.Equal(got, want) || totals.Index != m.Applied() {
		t.Fatalf("totals of entry %d at entry %d:\n%v\nwant\n%v", totals.Index, m.Applied(), got, want)
	}
}

// The totals equal a recount whenever they are known. Entries are applied, and snapshots
// restored, while the pins are being counted.
func TestTotalsMatchRecount(t *testing.T) {
	for seed := range uint64(3) {
		r := rand.New(rand.NewPCG(seed, 11)) // repeatable on purpose
		dir := t.TempDir()
		m := testMachine(t, dir)
		stop := keepTotals(t, m)
		for index := uint64(1); index < 300; {
			var logs []*raft.Log
			for range 1 + r.IntN(4) {
				logs = append(logs, atomicCommand(t, r.IntN(2) == 0, index, 1, index,
					randomPlacement(r), randomPlacement(r), randomPlacement(r)))
				index++
			}
			m.ApplyBatch(logs)
			if totals, counted := m.Totals(); counted {
				compareTotals(t, m, totals)
			}
			switch r.IntN(30) {
			case 0:
				stop()
				testkit.Must(t, m.Close())
				m = testMachine(t, dir)
				if _, counted := m.Totals(); counted {
					t.Fatal("the totals are known before a count")
				}
				stop = keepTotals(t, m)
			case 1:
				testkit.Must(t, restoreBytes(m, takeSnapshot(t, m)))
			}
		}
		compareTotals(t, m, awaitTotals(t, m))
		stop()
	}
}

func awaitTotals(t *testing.T, m *Machine) (totals Totals) {
	testkit.Eventually(t, time.Minute, "the pins are counted", func() (counted bool) {
		totals, counted = m.Totals()
		return counted
	})
	return totals
}

// A peer that receives a snapshot gets the totals of that state.
func TestTotalsAfterRestore(t *testing.T) {
	leader, behind := testMachine(t, t.TempDir()), testMachine(t, t.TempDir())
	defer keepTotals(t, behind)()
	awaitTotals(t, behind)
	leader.Apply(command(t, 1, 1, 1, PinOp(pintest.Plain(1)), PinOp(pintest.Full(t))))
	testkit.Must(t, restoreBytes(behind, takeSnapshot(t, leader)))
	compareTotals(t, behind, awaitTotals(t, behind))
}

// A change is unhandled until the consumer asks for the next ones.
func TestUnhandledChanges(t *testing.T) {
	m := testMachine(t, t.TempDir())
	for n := range 2 {
		index := uint64(n + 1)
		m.Apply(command(t, index, 1, index, PinOp(pintest.Plain(n))))
		if got := m.UnhandledChanges().CIDs; !slices.Contains(got, pintest.Cid(n)) {
			t.Errorf("before Next: %v", got)
		}
		if _, err := m.Next(t.Context()); err != nil {
			t.Fatal(err)
		}
		if got := m.UnhandledChanges().CIDs; !slices.Equal(got, []clusterapi.Cid{pintest.Cid(n)}) {
			t.Errorf("after Next: %v", got)
		}
	}
}
