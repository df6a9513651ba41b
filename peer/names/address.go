package names

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/ipfs/boxo/ipns"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	table "github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/peer/keys"
)

// decodedNames is the number of published names that a peer keeps decoded.
const decodedNames = 1024

// Address leads from a label such as price-list, or from a host name, to a published name.
type Address struct {
	Name string `json:"name"` // the IPNS name
}

// Addresses returns the table of all addresses, by label or host name.
func Addresses(s table.State) table.Table[Address] {
	return table.Table[Address]{State: s, Prefix: space.Address + "/", Codec: table.JSON[Address](1)}
}

// At returns the published name at a label, a host name or an IPNS name, by this peer's applied
// state. At the label of a preview, that is the current version. It does not find plain names,
// which visitors see as in kubo. The caller must not change the slices of the result.
func (n *Names) At(ctx context.Context, address string) (wire.Name, bool) {
	name, known, err := n.records.lookUp(consensus.WithStale(ctx), address)
	if err != nil || !known {
		return wire.Name{}, false
	}
	found, _, err := n.records.shownAt(ctx, name, address)
	return found, err == nil && found.Label != "" && !found.Plain
}

// label returns the label in a host name below the domain for labels, and other addresses
// unchanged.
func (r *records) label(address string) string {
	address = strings.ToLower(address)
	label, below := strings.CutSuffix(address, "."+r.sites)
	if below && r.sites != "" && !strings.Contains(label, ".") {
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
// Domains that are no address of the cluster have none.
func (r *records) lookUp(ctx context.Context, segment string) (name ipns.Name, ours bool,
	err error) {
	if name, err := ipns.NameFromString(segment); err == nil {
		return name, true, nil
	}
	segment = r.label(segment)
	addresses := Addresses(r.values)
	found, err := addresses.Get(consensus.WithStale(ctx), segment)
	if err == nil && found.Revision == 0 && !strings.Contains(segment, ".") {
		// It is no domain, so the address may be too new for this peer.
		found, err = addresses.Get(ctx, segment)
	}
	if err != nil || found.Revision == 0 {
		return name, false, err
	}
	name, err = ipns.NameFromString(found.Value.Name)
	return name, err == nil, err
}

// shownAt returns a published name as visitors of one of its addresses see it, by this peer's
// applied state. preview reports whether the address is that of a preview.
func (r *records) shownAt(ctx context.Context, name ipns.Name, address string) (n wire.Name,
	preview bool, err error) {
	all, id := keys.Published(r.values), name.String()
	value, err := r.here(ctx, all.Prefix+id)
	if err != nil || value.Data == nil {
		return n, false, err
	}
	known, _ := r.decoded.Get(id)
	if known.Revision != value.Revision {
		if known.Value, err = all.Codec.Decode(value.Data); err != nil {
			return n, false, err
		}
		known.Revision, known.Value.IPNS = value.Revision, id
		r.decoded.Add(id, known)
	}
	n, label := known.Value, r.label(address)
	i := slices.IndexFunc(n.Versions, func(v wire.Version) bool { return v.Label == label })
	if i >= 0 {
		n.Label, n.Hosts, n.Versions = label, nil, []wire.Version{n.Versions[i]}
		n.Versions[0].Preview = false
	}
	return n, i >= 0, nil
}
