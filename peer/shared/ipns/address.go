package ipns

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/ipfs/boxo/ipns"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/peer/shared/keys"
)

// siteCacheSize is the number of published names that a peer keeps decoded.
const siteCacheSize = 1024

// Address maps a label such as price-list, or a host name, to a published name.
type Address struct {
	Name string `json:"name"` // the IPNS name
}

// Addresses returns the table of all addresses, by label or host name.
func Addresses(s records.State) records.Table[Address] {
	return records.NewTable[Address](s, space.Address+"/")
}

// SiteAt returns the published name at a label, a host name or an IPNS name, from this peer's
// applied state. At a preview's label, the preview is the current version. It does not find plain
// names, which gateway clients see as in kubo. The caller must not change the slices of the result.
func (s *Service) SiteAt(ctx context.Context, address string) (_ keys.Site, found bool, err error) {
	name, known, err := s.lookUp(consensus.WithStale(ctx), address)
	if err != nil {
		return keys.Site{}, false, fmt.Errorf("look up the address %s: %w", address, err)
	}
	if !known {
		return keys.Site{}, false, nil
	}
	shown, _, err := s.publicSite(ctx, name, address)
	if err != nil {
		return keys.Site{}, false, fmt.Errorf("read the name at %s: %w", address, err)
	}
	return shown, shown.Label != "" && !shown.Plain, nil
}

// label returns the label in a host name below the domain for labels, and other addresses
// unchanged.
func (s *Service) label(address string) string {
	address = strings.ToLower(address)
	label, below := strings.CutSuffix(address, "."+s.o.Sites)
	if below && s.o.Sites != "" && !strings.Contains(label, ".") {
		return label
	}
	return address
}

var (
	errGone = httperr.With(http.StatusGone,
		errors.New("the owner of this address has taken its content down"))
	errUnpublished = httperr.With(http.StatusNotFound,
		errors.New("nothing is published at this address"))
)

// lookUp returns the name behind the first segment of a path: an IPNS name, a label or a host name.
// Foreign domains have none.
func (s *Service) lookUp(ctx context.Context,
	segment string) (name ipns.Name, ours bool, err error) {
	if name, err := ipns.NameFromString(segment); err == nil {
		return name, true, nil
	}
	segment = s.label(segment)
	addresses := Addresses(s.o.Values)
	found, err := addresses.Get(consensus.WithStale(ctx), segment)
	if err == nil && found.Revision == 0 && !strings.Contains(segment, ".") {
		// It is not a domain, so the address may be too new for this peer.
		found, err = addresses.Get(ctx, segment)
	}
	if err != nil || found.Revision == 0 {
		return name, false, err
	}
	name, err = ipns.NameFromString(found.Value.Name)
	return name, err == nil, err
}

// publicSite returns a published name as gateway clients of one of its addresses see it, from this
// peer's applied state. preview reports whether the address belongs to a preview.
func (s *Service) publicSite(ctx context.Context, name ipns.Name,
	address string) (shown keys.Site, preview bool, err error) {
	all, id := keys.Sites(s.o.Values), name.String()
	value, err := s.appliedValue(ctx, all.Prefix+id)
	if err != nil || value.Data == nil {
		return shown, false, err
	}
	known, _ := s.siteCache.Get(id)
	if known.Revision != value.Revision {
		known.Value, err = all.Codec.Decode(value.Data)
		if err != nil {
			return shown, false, err
		}
		known.Revision = value.Revision
		known.Value.IPNS = id
		s.siteCache.Add(id, known)
	}
	shown, label := known.Value, s.label(address)
	i := slices.IndexFunc(shown.Versions, func(v keys.SiteVersion) bool { return v.Label == label })
	if i >= 0 {
		shown.Label = label
		shown.Hosts = nil
		shown.Versions = []keys.SiteVersion{shown.Versions[i]}
		shown.Versions[0].Preview = false
	}
	return shown, i >= 0, nil
}
