package genesis

import (
	"fmt"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"
)

// Set is the first members of a cluster, sorted by ID and without duplicates.
type Set []peer.ID

// NewSet sorts members and removes duplicates.
func NewSet(members []peer.ID) Set {
	set := slices.Clone(members)
	slices.Sort(set)
	return slices.Compact(set)
}

// Has reports whether a peer is in the set.
func (s Set) Has(id peer.ID) bool { return slices.Contains(s, id) }

// Equal reports whether both sets have the same members.
func (s Set) Equal(other Set) bool { return slices.Equal(s, other) }

// before defines the order of the sets. Any order works if all peers use the same.
func (s Set) before(other Set) bool { return slices.Compare(s, other) < 0 }

func parse(texts []string) (Set, error) {
	members := make([]peer.ID, len(texts))
	for i, text := range texts {
		var err error
		members[i], err = peer.Decode(text)
		if err != nil {
			return nil, fmt.Errorf("member %q: %w", text, err)
		}
	}
	return NewSet(members), nil
}

func (s Set) texts() []string {
	texts := make([]string, len(s))
	for i, id := range s {
		texts[i] = id.String()
	}
	return texts
}
