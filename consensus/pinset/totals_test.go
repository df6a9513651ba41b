package pinset

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/hashicorp/raft"
	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/pintest"
)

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

// The totals equal a recount after each batch, restart, restore and run of an older release.
func TestTotalsMatchRecount(t *testing.T) {
	for seed := range uint64(3) {
		r := rand.New(rand.NewPCG(seed, 11)) // repeatable on purpose
		dir := t.TempDir()
		m := testMachine(t, dir)
		for index := uint64(1); index < 300; {
			before := dump(t, m.Store)
			var logs []*raft.Log
			for range 1 + r.IntN(4) {
				logs = append(logs, atomicCommand(t, r.IntN(2) == 0, index, 1, index,
					randomPlacement(r), randomPlacement(r), randomPlacement(r)))
				index++
			}
			m.ApplyBatch(logs)
			switch r.IntN(20) {
			case 0:
				revertTotals(t, m, before)
				fallthrough
			case 1:
				testkit.Must(t, m.Close())
				m = testMachine(t, dir)
			case 2:
				testkit.Must(t, restoreBytes(m, takeSnapshot(t, m)))
			}
			compareTotals(t, m, m.Totals())
		}
	}
}

// revertTotals stores the totals of an earlier dump, as if release 0.6 had run since.
func revertTotals(t *testing.T, m *Machine, earlier map[string]string) {
	testkit.Must(t, m.db.DeleteRange([]byte(keyTotaled), []byte(endOfTotals), pebble.NoSync))
	for key, value := range earlier {
		if strings.HasPrefix(key, keyTotaled) {
			testkit.Must(t, m.db.Set([]byte(key), []byte(value), pebble.NoSync))
		}
	}
}

// A start reads no pin for the totals, so it would not notice an unreadable one.
func TestTotalsAreStored(t *testing.T) {
	dir := t.TempDir()
	m := testMachine(t, dir)
	m.Apply(command(t, 1, 1, 1, PinOp(pintest.Plain(1))))
	testkit.Must(t, m.db.Set(pinKey(pintest.Cid(1)), []byte("unreadable"), pebble.NoSync))
	testkit.Must(t, m.Close())
	m = testMachine(t, dir)
	if got := m.Totals().Groups; len(got) != 1 || got[0].Pins != 1 {
		t.Errorf("the totals are %v, want one pin", got)
	}
	testkit.Must(t, m.Close())
}

// A peer that receives a snapshot gets the totals of that state.
func TestTotalsAfterRestore(t *testing.T) {
	leader, behind := testMachine(t, t.TempDir()), testMachine(t, t.TempDir())
	leader.Apply(command(t, 1, 1, 1, PinOp(pintest.Plain(1)), PinOp(pintest.Full(t))))
	testkit.Must(t, restoreBytes(behind, takeSnapshot(t, leader)))
	compareTotals(t, behind, behind.Totals())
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
