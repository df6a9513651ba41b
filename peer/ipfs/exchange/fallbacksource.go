package exchange

import (
	"context"

	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	store "github.com/underlay/underlay/peer/ipfs/blocks"
)

// FallbackSource has blocks that no member may have yet, such as those of a backup that is being
// restored. Any goroutine may call its method.
type FallbackSource interface {
	// Get returns the checked data of a block, or nil if the block is missing. After an error it may
	// still have it.
	Get(ctx context.Context, c cid.Cid) ([]byte, error)
}

// UseFallbackSource makes the exchange ask r after the members, and before the wider network.
func (x *Exchange) UseFallbackSource(r FallbackSource) { x.fallbackSource.Store(&r) }

// fromFallbackSource returns nil if the source is unset or does not have the block.
func (m *members) fromFallbackSource(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	r := m.fallbackSource.Load()
	if r == nil {
		return nil, nil
	}
	data, err := (*r).Get(ctx, c)
	if data == nil || err != nil {
		return nil, err
	}
	b, err := blocks.NewBlockWithCid(data, c)
	if err != nil {
		return nil, err
	}
	return store.BackupBlock{Block: b}, nil
}

// fromCluster returns the block if a member or the fallback source has it, or nil. It asks nobody
// for the block of an empty file, which kubo's Bitswap never sends.
func (s *session) fromCluster(ctx context.Context, c cid.Cid) blocks.Block {
	if empty, err := c.Prefix().Sum(nil); err == nil && empty.Equals(c) {
		block, _ := blocks.NewBlockWithCid([]byte{}, c) // fails only for a wrong hash
		return block
	}
	block := s.fromMembers(ctx, c)
	if block == nil {
		block, _ = s.fromFallbackSource(ctx, c) // the source reports its failures, and is asked again
	}
	return block
}
