package placement

import (
	"slices"
	"testing"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"
)

// Each letter is a member. The pin wants three copies, and the connected members are preferred in
// their order.
func TestExtend(t *testing.T) {
	ids := func(letters string) (all []peer.ID) {
		for _, letter := range letters {
			all = append(all, peer.ID(letter))
		}
		return all
	}
	for name, c := range map[string]struct {
		holders, connected string
		need               int
		want               string // empty: an error
	}{
		"an absent holder stays":             {"abc", "abde", 2, "abc"},
		"a removal needs no holder":          {"abc", "de", 0, "abc"},
		"another member joins for the claim": {"abc", "ade", 2, "abcd"},
		"too few for the claim itself":       {"abc", "a", 2, ""},
		"a surplus is dropped":               {"abcd", "abcde", 0, "abc"},
		"a short list is filled":             {"a", "ade", 0, "ade"},
		"absent members make up the minimum": {"", "de", 0, "dea"},
	} {
		pin := api.Pin{Allocations: ids(c.holders)}
		pin.ReplicationFactorMin, pin.ReplicationFactorMax = 3, 3
		got, err := Extend(pin, c.need, ids(c.connected), Equal(ids(c.connected)), ids("abcde"))
		if !slices.Equal(got, ids(c.want)) || (err != nil) != (c.want == "") {
			t.Errorf("%s: got %q, %v, want %q", name, got, err, c.want)
		}
	}
}
