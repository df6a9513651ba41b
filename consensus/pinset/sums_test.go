package pinset

import (
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/hashicorp/raft"

	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/test/testkit"
)

func content(size int) []byte { return fmt.Appendf(nil, `{"cid":"x","size":%d}`, size) }

func expectSums(t *testing.T, m *Machine, when string, want map[string]space.Sum) {
	t.Helper()
	got, err := m.Sums("")
	if err != nil || !maps.Equal(got, want) {
		t.Fatalf("%s: got %v, %v, want %v", when, got, err, want)
	}
}

// Sums follow batches of entries with failed and undone calls, restarts and snapshots.
func TestSumsFollowTheValues(t *testing.T) {
	dir := t.TempDir()
	m := testMachine(t, dir)
	random := rand.New(rand.NewPCG(1, 2))
	randomOp := func() Op {
		key := fmt.Sprintf("object/%d/o/a/%d", random.IntN(3), random.IntN(5))
		return []Op{SetValueOp(key, content(random.IntN(99))), SetValueOp(key, []byte("{}")),
			SetValueOp(key, []byte("damaged")), SetValueOp(key, content(7)).IfRevision(0),
			DelValueOp(key), SetValueOp("name/a/b/c", content(5))}[random.IntN(6)]
	}
	var want map[string]space.Sum
	for index := uint64(0); index < 600; {
		var logs []*raft.Log
		for range 3 {
			index++
			logs = append(logs, atomicCommand(t, index%2 == 0, index, 1, index, randomOp(), randomOp()))
		}
		m.ApplyBatch(logs)
		values, err := m.Values(t.Context(), "object/")
		if err != nil {
			t.Fatal(err)
		}
		want = make(map[string]space.Sum)
		for _, v := range values {
			if share := space.SumOf(v.Data); share != (space.Sum{}) {
				group := v.Key[:len("object/0/o/")]
				want[group] = want[group].Plus(share)
			}
		}
		expectSums(t, m, fmt.Sprint("after entry ", index), want)
	}
	other := testMachine(t, t.TempDir())
	other.Apply(command(t, 1, 1, 1, SetValueOp("object/gone/o/a", content(1))))
	testkit.Must(t, errors.Join(restoreBytes(other, takeSnapshot(t, m)), m.Close()))
	expectSums(t, other, "after a snapshot", want)
	expectSums(t, testMachine(t, dir), "after a restart", want)
}

// An earlier build keeps its own local indexes complete, but not the sums.
func TestSumsAfterAnEarlierBuild(t *testing.T) {
	dir := t.TempDir()
	m := testMachine(t, dir)
	m.Apply(command(t, 1, 1, 1, SetValueOp("object/b/o/a", content(3))))
	number := func(n uint64) []byte { return binary.BigEndian.AppendUint64(nil, n) }
	err := errors.Join(
		m.db.Delete(valueKey("object/b/o/a"), pebble.NoSync),
		m.db.Set(valueKey("object/c/o/a"), appendStored(nil, 2, content(4)), pebble.NoSync),
		m.db.Set([]byte(metaApplied), number(2), pebble.NoSync),
		m.db.Set([]byte(metaLocal), number(2|longEvents), pebble.NoSync),
		m.Close())
	if err != nil {
		t.Fatal(err)
	}
	expectSums(t, testMachine(t, dir), "after its writes",
		map[string]space.Sum{"object/c/o/": {Values: 1, Bytes: 4}})
}

func TestWatch(t *testing.T) {
	m := testMachine(t, t.TempDir())
	expect := func(w *Watch, complete bool, want ...string) {
		t.Helper()
		if got, ok := w.Take(); ok != complete || !slices.Equal(got, want) {
			t.Errorf("%s: got %.99q, %t, want %q, %t", w.prefix, got, ok, want, complete)
		}
	}
	m.Apply(command(t, 1, 1, 1, SetValueOp("a/b/old", nil), SetValueOp("a/b/same", nil)))
	quiet, busy, closed := m.WatchValues("a/b/"), m.WatchValues("c/"), m.WatchValues("a/b/")
	closed.Close()
	m.Apply(command(t, 2, 1, 2, SetValueOp("a/b/new/", nil), DelValueOp("a/b/old"),
		SetValueOp("a/bc/other", nil), SetValueOp("a/b/same", nil).IfRevision(9)))
	expect(closed, false)
	flood := make([]string, maxWatched)
	for i := range flood {
		flood[i] = fmt.Sprint("c/", i)
	}
	m.watches.changed(flood)
	expect(busy, false)
	expect(quiet, true, "a/b/new/", "a/b/old")
	expect(quiet, true)
	testkit.Must(t, restoreBytes(m, takeSnapshot(t, m)))
	expect(quiet, false)
	if m.watches.keys != 0 || len(m.watches.byPrefix) != 0 {
		t.Errorf("%d keys and %d watches are left", m.watches.keys, len(m.watches.byPrefix))
	}
}
