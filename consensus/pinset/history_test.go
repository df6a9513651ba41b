package pinset

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/pintest"
)

// told returns the events after a position in a short form.
func told(t *testing.T, m *Machine, after Position) []string {
	t.Helper()
	events, err := m.Events(t.Context(), after, 100)
	if err != nil {
		t.Fatal(err)
	}
	var short []string
	for _, e := range events {
		short = append(short, fmt.Sprintf("%d-%d %d %s", e.At.Index, e.At.Count, e.Kind, e.Name))
	}
	return short
}

func namedPin(n int, name string) Op {
	p := pintest.Plain(n)
	p.Name = name
	return PinOp(p)
}

// The history has all effective changes in order, and no others. A reader can continue from any
// position.
func TestHistory(t *testing.T) {
	m := testMachine(t, t.TempDir())
	m.Apply(command(t, 1, 1, 1, namedPin(1, "one"), UnpinOp(pintest.Cid(9)), namedPin(2, "two"),
		SetValueOp("k", nil)))
	m.Apply(atomicCommand(t, true, 2, 1, 2, namedPin(3, "undone"), UnpinOp(pintest.Cid(9))))
	m.Apply(command(t, 3, 1, 1, namedPin(4, "repeated entry")))
	m.Apply(command(t, 4, 1, 4, UnpinOp(pintest.Cid(1)), namedPin(2, "two again").IfRevision(1),
		namedPin(5, "refused").IfRevision(7)))
	all := []string{"1-1 1 one", "1-2 1 two", "4-1 2 ", "4-2 1 two again"}
	for after, rest := range map[Position]int{
		{}: 0, {1, 1}: 1, {1, 2}: 2, EndOf(1): 2, EndOf(2): 2, {4, 1}: 3,
	} {
		if got := told(t, m, after); !slices.Equal(got, all[rest:]) {
			t.Errorf("behind %v: got %q, want %q", after, got, all[rest:])
		}
	}
	for limit, want := range map[int][]string{0: {}, 1: {"two again"}, 3: {"two", "", "two again"},
		9: {"one", "two", "", "two again"}} {
		got := []string{}
		for _, e := range m.RecentEvents(limit) {
			got = append(got, e.Name)
		}
		if !slices.Equal(got, want) {
			t.Errorf("the latest %d: got %q, want %q", limit, got, want)
		}
	}
	ended, end := context.WithCancel(t.Context())
	end()
	if events, err := m.Events(ended, EndOf(4), 1); !errors.Is(err, context.Canceled) {
		t.Errorf("at the end: got %v, %v", events, err)
	}
}

// Events can be read from any position, except those before a snapshot.
func TestHistoryForgets(t *testing.T) {
	m := testMachine(t, t.TempDir())
	const batch = 1000
	const entries, oldest = 4, 2
	for i := range entries {
		ops := make([]Op, batch)
		for j := range ops {
			ops[j] = PinOp(pintest.Plain(j))
		}
		m.Apply(command(t, uint64(i+1), 1, uint64(i+1), ops...))
	}
	for _, p := range []Position{{}, EndOf(oldest - 1), {oldest, 1}} {
		if events, err := m.Events(t.Context(), p, 1); err != nil || len(events) != 1 ||
			events[0].At.Index > oldest {
			t.Errorf("behind %v: got %v, %v", p, events, err)
		}
	}
	for _, p := range []Position{{oldest, batch - 1}, EndOf(oldest)} {
		want := Position{oldest, batch}
		if p == EndOf(oldest) {
			want = Position{oldest + 1, 1}
		}
		if events, err := m.Events(t.Context(), p, 1); err != nil || events[0].At != want {
			t.Errorf("behind %v: got %v, %v, want %v", p, events, err, want)
		}
	}
	source := filledMachine(t, t.TempDir(), entries+5)
	testkit.Must(t, restoreBytes(m, takeSnapshot(t, source)))
	if _, err := m.Events(t.Context(), EndOf(uint64(entries)), 1); !errors.Is(err, ErrCompacted) {
		t.Errorf("after a restore: got %v", err)
	}
	m.Apply(command(t, uint64(entries+6), 5, 1, namedPin(1, "after")))
	if got := told(t, m, EndOf(uint64(entries+5))); len(got) != 1 {
		t.Errorf("after a restore: got %q", got)
	}
}

// Events are read backward from a moment, also from the middle of many.
func TestEventsBefore(t *testing.T) {
	m := testMachine(t, t.TempDir())
	start := time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)
	for i := range 100 {
		l := command(t, uint64(3*i+1), 1, uint64(i+1), namedPin(2*i, fmt.Sprint(i, "a")),
			namedPin(2*i+1, fmt.Sprint(i, "b")))
		l.AppendedAt = start.Add(time.Duration(i) * time.Hour)
		m.Apply(l)
	}
	for until, want := range map[time.Duration][]string{
		-time.Hour: nil, 0: nil, time.Minute: {"0b", "0a"}, 50 * time.Hour: {"49b", "49a", "48b"},
		1000 * time.Hour: {"99b", "99a", "98b"},
	} {
		var got []string
		if err := m.EventsBefore(t.Context(), start.Add(until), func(e Event) bool {
			got = append(got, e.Name)
			return len(got) < 3
		}); err != nil || !slices.Equal(got, want) {
			t.Errorf("before %s: %q, %v, want %q", until, got, err, want)
		}
	}
	if err := testMachine(t, t.TempDir()).EventsBefore(t.Context(), start, nil); err != nil {
		t.Errorf("without any: %v", err)
	}
}
