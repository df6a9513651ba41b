package callopts

import "testing"

func TestWithChangesACopy(t *testing.T) {
	type options struct{ first, second int }
	parent := With(t.Context(), func(o *options) { o.first = 1 })
	other := With(parent, func(s *string) { *s = "another type" })
	var got options
	allocations := testing.AllocsPerRun(100, func() {
		got = Of[options](With(other, func(o *options) { o.second = 1 + got.first }))
	})
	if before := Of[options](parent); got != (options{1, 2}) || before != (options{1, 0}) {
		t.Errorf("got %v, and %v in the parent", got, before)
	}
	if allocations > 1 {
		t.Errorf("a change and a lookup take %v allocations, want 1", allocations)
	}
}
