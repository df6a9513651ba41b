package pins

import (
	"testing"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"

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
		got, changed := completedPin(c.old, c.pin, with("", c.current))
		if got.ReplicationFactorMin != c.want || got.ReplicationFactorMax != c.want ||
			changed != (c.want != c.old.ReplicationFactorMin) {
			t.Errorf("%s: got %+v, %t, want %d copies", name, got.PinOptions, changed, c.want)
		}
	}
}

func TestAdoptionLowersNoCopies(t *testing.T) {
	with := func(mode clusterapi.PinMode, low, high int) clusterapi.Pin {
		return clusterapi.PinWithOpts(clusterapi.NewCid(cid.MustParse("bafkqaalb")),
			clusterapi.PinOptions{Mode: mode, ReplicationFactorMin: low, ReplicationFactorMax: high})
	}
	const direct, recursive = clusterapi.PinModeDirect, clusterapi.PinModeRecursive
	p := &Pinset{}
	for name, c := range map[string]struct{ old, current, pin, want clusterapi.Pin }{
		"a greater minimum": {with(recursive, 0, 0), with(recursive, 2, 5), with(recursive, 3, 3),
			with(recursive, 3, 5)},
		"recursive with fewer": {with(direct, 3, 3), with(direct, 3, 3), with(recursive, 1, 1),
			with(recursive, 3, 3)},
		"recursive with more": {with(direct, 2, 5), with(direct, 2, 5), with(recursive, 3, 3),
			with(recursive, 3, 5)},
		"recursive by default": {with(direct, 0, 0), with(direct, 2, 3), with(recursive, 0, 0),
			with(recursive, 0, 0)},
	} {
		if got, _, _ := p.adoptedPin(c.old, c.pin, c.current); !got.Equals(c.want) {
			t.Errorf("%s: got %+v", name, got.PinOptions)
		}
	}
}

func TestAdoptionKeepsTheKindOfAName(t *testing.T) {
	automatic := withAutoName(clusterapi.Pin{}, "a.txt")
	chosen := clusterapi.Pin{PinOptions: clusterapi.PinOptions{Name: "a.txt"}}
	if got, changed := completedPin(chosen, automatic, chosen); changed {
		t.Errorf("a chosen name became %+v", got.PinOptions)
	}
	chosen.Metadata = map[string]string{"k": "v"}
	got, changed := completedPin(automatic, chosen, automatic)
	if !changed || got.Metadata["k"] != "v" || !api.HasAutoName(got) {
		t.Errorf("an automatic name became %+v", got.PinOptions)
	}
	if got := recursivePin(chosen, automatic, chosen); got.Metadata["k"] != "v" {
		t.Errorf("a direct pin's metadata became %v", got.Metadata)
	}
}
