package members

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/internal/httperr"
)

// Outdated has the names of the members that run a release without a mover, by their IDs. They
// choose holders by other rules, and know neither edges nor the cluster's policy.
type Outdated map[peer.ID]string

// Outdated returns those members, from their latest greetings and this peer's applied state.
func (p *Membership) Outdated(ctx context.Context) (Outdated, error) {
	book, err := p.addressBook(ctx)
	if err != nil {
		return nil, err
	}
	names := make(Outdated)
	for _, id := range p.sortedMembers(ctx) {
		s, greeted := p.roster.latest(id)
		record, recorded := book[id]
		upgraded := id == p.o.Host.ID() || s.upgraded() || !greeted && record.Copies != nil
		if recorded && !upgraded {
			names[id] = cmp.Or(record.Name, id.String())
		}
	}
	return names, nil
}

// upgraded reports whether the greeting comes from a release with a mover.
func (s greeting) upgraded() bool { return s.Capacity.Size > 0 }

// Names returns the sorted names.
func (o Outdated) Names() []string { return slices.Sorted(maps.Values(o)) }

// Refuse returns a conflict that wraps the reason and names the members, or nil if there are none.
func (o Outdated) Refuse(reason error) error {
	if len(o) == 0 {
		return nil
	}
	return httperr.With(http.StatusConflict,
		fmt.Errorf("%w; upgrade %s first", reason, strings.Join(o.Names(), ", ")))
}
