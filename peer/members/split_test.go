package members

import "testing"

// Of two clusters exactly one yields: an empty one first, then the smaller one.
func TestWhichClusterYields(t *testing.T) {
	sizes := []clusterSize{ // in the order in which they yield
		{members: 1, vacant: true, first: "b"}, {members: 1, vacant: true, first: "a"},
		{members: 1, first: "d"}, {members: 1, pins: 1, first: "c"}, {members: 1, pins: 1, first: "b"},
		{members: 1, pins: 9, first: "z"}, {members: 3, pins: 2, first: "y"},
		{members: 3, pins: 3, first: "z"},
	}
	for i, a := range sizes {
		for j, b := range sizes {
			if got := a.shouldJoin(b); got != (i < j) {
				t.Errorf("%+v yields to %+v: %v", a, b, got)
			}
		}
	}
}
