package files

import (
	"context"
	"testing"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/test/testkit"
)

// Readers share a view, which stays open for its last reader after the tree has changed.
func TestViewOutlivesItsTree(t *testing.T) {
	r, ctx := newRig(t), consensus.AsOperator(t.Context())
	testkit.Must(t, r.put(ctx, "a", "one"))
	first, releaseFirst, err := r.Read(ctx, false)
	testkit.Must(t, err)
	second, releaseSecond, err := r.Read(ctx, false)
	testkit.Must(t, err)
	if first != second {
		t.Error("two readers of one tree have different views")
	}
	closed, old := 0, r.system("").views[false]
	old.cancel = func() { closed++ }

	testkit.Must(t, r.put(ctx, "b", "two"))
	next, releaseNext, err := r.Read(ctx, false)
	testkit.Must(t, err)
	defer releaseNext()
	if _, err := next.GetDirectory().Child("b"); err != nil {
		t.Errorf("a new reader misses the change: %v", err)
	}
	releaseFirst()
	releaseFirst() // a second call has no effect
	if closed != 0 {
		t.Error("the view was closed before its last reader had finished")
	}
	if releaseSecond(); closed != 1 {
		t.Errorf("the view was closed %d times, want once", closed)
	}
}

// A cancelled reader may still lock its view, so the view is closed and replaced.
func TestCancelledReaderRetiresItsView(t *testing.T) {
	r := newRig(t)
	ctx, cancel := context.WithCancel(consensus.AsOperator(t.Context()))
	defer cancel()
	old, release, err := r.Read(ctx, false)
	testkit.Must(t, err)
	defer release()
	closed := make(chan struct{})
	r.system("").views[false].cancel = func() { close(closed) }
	cancel()
	<-closed
	next, releaseNext, err := r.Read(consensus.AsOperator(t.Context()), false)
	testkit.Must(t, err)
	defer releaseNext()
	if next == old {
		t.Error("a new reader got the view of the cancelled one")
	}
}
