package files

import (
	"context"
	"testing"

	"github.com/ipfs/boxo/mfs"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/test/testkit"
)

func TestViewHasOneReaderAtATime(t *testing.T) {
	r, ctx := newRig(t), authz.AsOperator(t.Context())
	read := func() (*mfs.Root, func()) {
		root, release, err := r.Read(ctx, false)
		testkit.Must(t, err)
		return root, release
	}
	testkit.Must(t, r.put(ctx, "a", "one"))
	first, releaseFirst := read()
	second, releaseSecond := read()
	if first == second {
		t.Error("two readers have one view")
	}
	releaseFirst()
	releaseFirst() // a second call has no effect
	third, releaseThird := read()
	if other, _ := read(); third != first || other == first {
		t.Error("exactly one reader must get the idle view")
	}
	releaseThird()
	closed := 0
	r.system("").idleViews[false][0].cancel = func() { closed++ }

	testkit.Must(t, r.put(ctx, "b", "two"))
	next, _ := read()
	if _, err := next.GetDirectory().Child("b"); err != nil {
		t.Errorf("a new reader misses the change: %v", err)
	}
	if _, err := second.GetDirectory().Child("a"); err != nil {
		t.Errorf("a view has not outlived its tree: %v", err)
	}
	if closed != 1 {
		t.Errorf("the idle view of the earlier tree was closed %d times, want once", closed)
	}
	releaseSecond()
}

// countingState counts the barriers and the reads of single values.
type countingState struct {
	records.State
	barriers, values int
}

func (s *countingState) Barrier(ctx context.Context) error {
	s.barriers++
	return s.State.Barrier(ctx)
}

func (s *countingState) Value(ctx context.Context, key string) (pinset.Value, error) {
	s.values++
	return s.State.Value(ctx, key)
}

func TestCostOfRepeatedReads(t *testing.T) {
	r, ctx := newRig(t), authz.AsOperator(t.Context())
	// The reader has no loops, which would read the state too.
	state := &countingState{State: r.trees.State}
	reader := rig{&Files{opts: r.opts, ctx: r.ctx, trees: r.trees,
		systems: make(map[string]*fileSystem)}, t}
	reader.trees.State = state
	for _, row := range []struct{ added, want string }{{"a", "a"}, {"b", "a b"}} {
		testkit.Must(t, r.put(ctx, row.added, "content"))
		state.barriers, state.values = 0, 0
		for range 5 {
			reader.expect(ctx, row.want)
		}
		if state.barriers != 5 || state.values != 1 {
			t.Errorf("5 reads took %d barriers and %d values, want 5 and 1", state.barriers, state.values)
		}
	}
}

func TestIdleViewsAreBounded(t *testing.T) {
	r, ctx := newRig(t), authz.AsOperator(t.Context())
	for whole, want := range map[bool]int{false: maxIdleViews, true: 1} {
		var releases []func()
		for range 2 * maxIdleViews {
			_, release, err := r.Read(ctx, whole)
			testkit.Must(t, err)
			releases = append(releases, release)
		}
		for _, release := range releases {
			release()
		}
		if got := len(r.system("").idleViews[whole]); got != want {
			t.Errorf("whole %t: %d views are idle, want %d", whole, got, want)
		}
	}
}

// A cancelled reader may wait for a block, so its view is closed and replaced.
func TestCancelledReaderRetiresItsView(t *testing.T) {
	r := newRig(t)
	ctx, cancel := context.WithCancel(authz.AsOperator(t.Context()))
	defer cancel()
	old, release, err := r.Read(ctx, false)
	testkit.Must(t, err)
	cancel()
	release()
	next, releaseNext, err := r.Read(authz.AsOperator(t.Context()), false)
	testkit.Must(t, err)
	defer releaseNext()
	if next == old {
		t.Error("a new reader got the view of the cancelled one")
	}
}
