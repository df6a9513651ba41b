package ipfs

import (
	"context"

	block "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/ipfs/kubo/core"

	"github.com/underlay/underlay/peer/ipfs/coldread"
)

// ColdReads returns the cold reads of a node, or of a copy of it. The exchange keeps them,
// because a copy may have another repository.
func ColdReads(n *core.IpfsNode) *coldread.Reads {
	members, err := Members(n)
	if err != nil {
		return nil
	}
	return members.ColdReads()
}

// withColdReads returns the repository with the reads of its cold blocks. A peer without any needs
// them too, for those of the members.
func (r nodeRepo) withColdReads(onFailure func(context.Context, error) error) nodeRepo {
	var index coldread.Index
	if store, packed := r.blocks.(packStore); packed && store.HasCold() {
		index = store
	}
	r.cold = coldread.New(index, onFailure)
	return r
}

// fromMembers returns a block if a member sends it, or nil.
func (r nodeRepo) fromMembers(ctx context.Context, c cid.Cid) block.Block {
	if members := r.members.Load(); members != nil {
		return members.FromMembers(ctx, c)
	}
	return nil
}
