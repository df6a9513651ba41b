package pinmerge

import (
	"testing"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/api"
)

func TestOnlyBarePinsTakeMoreCopies(t *testing.T) {
	with := func(name string, copies int) clusterapi.Pin {
		return clusterapi.Pin{PinOptions: clusterapi.PinOptions{Name: name, ReplicationFactorMin: copies,
			ReplicationFactorMax: copies}}
	}
	for name, c := range map[string]struct {
		old, pin      clusterapi.Pin
		current, want int
	}{
		"more":              {with("", 0), with("", 3), 2, 3},
		"all":               {with("", 0), with("", -1), 2, -1},
		"the same":          {with("", 0), with("", 2), 2, 0},
		"fewer":             {with("", 0), with("", 1), 2, 0},
		"fewer than all":    {with("", 0), with("", 3), -1, 0},
		"its own number":    {with("", 1), with("", 3), 1, 1},
		"a pin with a name": {with("x", 0), with("", 3), 2, 0},
	} {
		got, changed := Complete(c.old, c.pin, with("", c.current))
		if got.ReplicationFactorMin != c.want || got.ReplicationFactorMax != c.want ||
			changed != (c.want != c.old.ReplicationFactorMin) {
			t.Errorf("%s: got %+v, %t, want %d copies", name, got.PinOptions, changed, c.want)
		}
	}
}

func TestAdoptionKeepsTheKindOfAName(t *testing.T) {
	automatic := WithAutoName(clusterapi.Pin{}, "a.txt")
	chosen := clusterapi.Pin{PinOptions: clusterapi.PinOptions{Name: "a.txt"}}
	if got, changed := Complete(chosen, automatic, chosen); changed {
		t.Errorf("a chosen name became %+v", got.PinOptions)
	}
	chosen.Metadata = map[string]string{"k": "v"}
	got, changed := Complete(automatic, chosen, automatic)
	if !changed || got.Metadata["k"] != "v" || !api.HasAutoName(got) {
		t.Errorf("an automatic name became %+v", got.PinOptions)
	}
	if got := MakeRecursive(chosen, automatic, chosen); got.Metadata["k"] != "v" {
		t.Errorf("a direct pin's metadata became %v", got.Metadata)
	}
}
