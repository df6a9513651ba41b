package settings

import (
	"testing"

	"github.com/underlay/underlay/config"
)

// A stored bad value may stay or move within its list, but no other bad value may replace it.
func TestStoredFaultAllowsNoOtherBadValue(t *testing.T) {
	const good = "https://router.example.org"
	l := layers{validate: config.CheckIPFSValues}
	for _, c := range []struct {
		at       Path
		was, is  any
		accepted bool
	}{
		{Path{"Datastore", "StorageMax"}, "much", "much", true},
		{Path{"Datastore", "StorageMax"}, "much", "more", false},
		{Path{"Datastore", "BloomFilterSize"}, -1, -1, true},
		{Path{"Datastore", "BloomFilterSize"}, -1, -2, false},
		{Path{"Ipns", "RecordLifetime"}, "2s", "1s", false},
		{Path{"Routing", "DelegatedRouters"}, []any{good, "bad"}, []any{good, "worse"}, false},
		{Path{"Routing", "DelegatedRouters"}, []any{good, "bad"}, []any{"bad"}, true},
		{Path{"Routing", "DelegatedRouters"}, []any{"bad"}, []any{good, "bad"}, true},
	} {
		with := func(value any) Tree { return Tree{c.at[0]: map[string]any{c.at[1]: value}} }
		if err := l.newFaults(with(c.was), with(c.is)); (err == nil) != c.accepted {
			t.Errorf("%s from %v to %v: %v", c.at, c.was, c.is, err)
		}
	}
}
