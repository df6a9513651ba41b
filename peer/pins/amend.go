package pins

import (
	"context"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinmerge"
)

// MaxMetadata is the limit for the keys and values of a claim's metadata together, in bytes. Every
// peer loads each pin, and listings include it.
const MaxMetadata = 64 << 10

// MetadataBytes returns the size that MaxMetadata limits.
func MetadataBytes(o clusterapi.PinOptions) (n int) {
	for key, value := range o.Metadata {
		n += len(key) + len(value)
	}
	return n
}

// Amend is like Pin, but an existing claim of the owner of ctx keeps the options that are neither
// given nor reset; see pinmerge.Amend. No concurrent change is lost.
func (p *Pinset) Amend(ctx context.Context, c clusterapi.Cid, given clusterapi.PinOptions,
	reset pinmerge.Reset) (clusterapi.Pin, error) {
	done, err := p.commitClaim(ctx, Write{}, c, p.amended(ctx, c, given, reset))
	return done.SeenBy(authz.OwnerOf(ctx).Name, p.o.Now()), err
}

// amended returns the decision for Amend.
func (p *Pinset) amended(ctx context.Context, c clusterapi.Cid, given clusterapi.PinOptions,
	reset pinmerge.Reset) decision {
	return func(old clusterapi.Pin) (clusterapi.Pin, error) {
		if !old.Defined() || old.ExpiredAt(p.o.Now()) {
			return p.withOptions(ctx, c, given)(old)
		}
		next := pinmerge.Amend(old.PinOptions, given, reset)
		if n := MetadataBytes(next); n > max(MaxMetadata, MetadataBytes(old.PinOptions)) {
			return old, badPin("the pin of %s would have %d bytes of metadata, at most %d; remove some "+
				"keys", c, n, MaxMetadata)
		}
		return clusterapi.PinWithOpts(c, next), nil
	}
}
