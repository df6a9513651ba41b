package buckets

import (
	"context"
	"errors"
	"testing"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/test/testkit"
)

// A note waits for a pause in the writes, and stays until its work has succeeded.
func TestNotes(t *testing.T) {
	t.Parallel()
	s, ctx := OpenStore(t), authz.AsOperator(t.Context())
	b := s.Make(t, "noted", Settings{})
	var result error
	worked := false
	w := &noteWorker{s: s, kind: ruleNotes, work: func(*Bucket, context.Context) error {
		worked = true
		return result
	}}
	failure := errors.New("it failed")
	for _, step := range []struct {
		name          string
		writes        bool // before the round
		pauses        bool // before the round
		result        error
		works, isLeft bool
	}{
		{name: "a new note", writes: true, isLeft: true},
		{name: "a write ends the pause", pauses: true, writes: true, isLeft: true},
		{name: "a failure", pauses: true, result: failure, works: true, isLeft: true},
		{name: "no room", result: errNoSpace, works: true, isLeft: true},
		{name: "later", pauses: true, result: errRetryLater, works: true, isLeft: true},
		{name: "the wait begins again", isLeft: true},
		{name: "success", pauses: true, works: true},
	} {
		if step.pauses {
			seen := w.waiting[ruleNotes+b.Name]
			seen.changed = seen.first.Add(-quietPeriod)
			w.waiting[ruleNotes+b.Name] = seen
		}
		if step.writes {
			testkit.Must(t, b.ExpireSoon(ctx))
		}
		result, worked = step.result, false
		_, err := w.round(ctx)
		if errors.Is(err, failure) != (step.result == failure) {
			t.Errorf("%s: got the error %v", step.name, err)
		}
		left, err := s.o.State.Values(ctx, ruleNotes)
		testkit.Must(t, err)
		if worked != step.works || (len(left) > 0) != step.isLeft {
			t.Errorf("%s: worked: %t, with %d notes left", step.name, worked, len(left))
		}
	}
}
