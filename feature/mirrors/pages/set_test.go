package pages

import (
	"slices"
	"strings"
	"testing"

	"github.com/underlay/underlay/test/testkit"
)

// A set keeps little in memory. Its parts are those that ReadPart finds in the built list.
func TestSetInParts(t *testing.T) {
	for _, n := range []int{300, 3000} {
		s, set := newStore(), Set{Dir: t.TempDir()}
		for _, e := range someEntries(n, strings.Repeat("x", 1000)) {
			testkit.Must(t, set.Add(e))
		}
		root, err := Build(t.Context(), s, &set)
		testkit.Must(t, err)
		for number := range Parts {
			want, err := set.Part(number)
			testkit.Must(t, err)
			if held := cap(set.parts[number].buffer); held > 2*bufferBytes || len(want) > n/8 {
				t.Errorf("part %d of %d entries has %d, and %d bytes in memory", number, n, len(want), held)
			}
			var got []Entry
			err = ReadPart(t.Context(), s, s.nodes[root], number, func(e Entry) error {
				got = append(got, e)
				return nil
			})
			slices.SortFunc(got, func(a, b Entry) int { return int(a.Size) - int(b.Size) })
			if err != nil || !slices.Equal(got, want) {
				t.Errorf("part %d of %d entries: read %d, want %d: %v", number, n, len(got), len(want), err)
			}
		}
		set.Close()
	}
}
