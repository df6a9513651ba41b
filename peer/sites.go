package peer

import (
	"context"
	"errors"

	boxoipns "github.com/ipfs/boxo/ipns"
	"github.com/ipfs/boxo/path"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
)

// Sites is the feature for published names, which adds labels and versions to IPNS names.
type Sites interface {
	// Get looks up a name by its label, host name or key.
	Get(ctx context.Context, address string) (api.Name, error)
	// Follow commits ops, which store a new IPNS record. If the name's target changes, the same commit
	// adds the new target as a version of the published name.
	Follow(ctx context.Context, name boxoipns.Name, to path.Path, ops []pinset.Op) error
}

// UseSites gives the peer the feature for published names. It must be called before the peer gets
// requests.
func (p *Peer) UseSites(sites Sites) { p.sites = sites }

// followName commits ops, which store a new IPNS record. If UseSites was called, it commits them
// through Sites.Follow, which also records the name's new version.
func (p *Peer) followName(ctx context.Context, name boxoipns.Name, to path.Path,
	ops []pinset.Op) error {
	if p.sites == nil {
		return records.Commit(ctx, p.consensus, ops...)
	}
	return p.sites.Follow(ctx, name, to, ops)
}

// lookUpName finds a published name by its label, host name or key. It fails unless UseSites was
// called.
func (p *Peer) lookUpName(ctx context.Context, address string) (api.Name, error) {
	if p.sites == nil {
		return api.Name{}, errors.New("this peer has no published names")
	}
	return p.sites.Get(ctx, address)
}
