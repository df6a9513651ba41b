package pins

import (
	"testing"

	"github.com/ipfs-cluster/ipfs-cluster/api"
)

func TestOnlyBarePinsTakeMoreCopies(t *testing.T) {
	with := func(name string, copies int) api.Pin {
		return api.Pin{PinOptions: api.PinOptions{Name: name, ReplicationFactorMin: copies,
			ReplicationFactorMax: copies}}
	}
	for name, c := range map[string]struct {
		old, pin      api.Pin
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
		got, changed := completed(c.old, c.pin, c.current)
		if got.ReplicationFactorMin != c.want || got.ReplicationFactorMax != c.want ||
			changed != (c.want != c.old.ReplicationFactorMin) {
			t.Errorf("%s: got %+v, %t, want %d copies", name, got.PinOptions, changed, c.want)
		}
	}
}
