package peer

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/libp2p/go-libp2p/core/peer"
)

// Caution names the new members that still lack their vote or their pins, or is empty. Until then
// no further disk may be replaced. Caution asks no other peer.
func (p *Peer) Caution(ctx context.Context) string {
	names, err := p.others.Names(ctx)
	if err != nil {
		return "" // the peer is in no cluster, and says so elsewhere
	}
	voters := p.consensus.Voters()
	called := make(map[string]int)
	for _, name := range names {
		called[name]++
	}
	var why []string
	for _, id := range slices.Sorted(maps.Keys(names)) {
		name := names[id]
		if name == "" || called[name] > 1 { // such as a replaced member and its successor
			name = strings.TrimSpace(name + " (" + id.String() + ")")
		}
		switch {
		case len(voters) > 3 && len(voters)%2 == 0 && !p.others.Connected(id):
			why = append(why, name+" does not answer") // perhaps its successor was not recognised
		case !slices.Contains(voters, id):
			why = append(why, name+" has no vote yet")
		case p.isFetching(id):
			why = append(why, name+" is still fetching its pins")
		}
	}
	if len(why) == 0 {
		return ""
	}
	return "do not replace another disk yet: " + strings.Join(why, ", ")
}

// isFetching reports whether a new member is still fetching its pins.
func (p *Peer) isFetching(id peer.ID) bool {
	if id == p.ID() {
		return p.startedEmpty && p.reconciler.Filling()
	}
	return p.others.Fetching(id)
}
