package compat

import (
	"context"
	"errors"
	"fmt"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	blocks "github.com/ipfs/go-block-format"

	"github.com/underlay/underlay/internal/deliver"
)

// IDStream is ID as a stream.
func (s *Service) IDStream(ctx context.Context, _ <-chan struct{}, out chan<- api.ID) error {
	defer close(out)
	return s.gate.Run(ctx, func(ctx context.Context) error {
		return deliver.To(ctx, out, s.self.ID(ctx))
	})
}

// BlockStream stores the blocks of an upload as they arrive.
func (s *Service) BlockStream(ctx context.Context, in <-chan api.NodeWithMeta,
	out chan<- struct{}) error {
	defer close(out)
	return s.gate.Run(ctx, func(ctx context.Context) (err error) {
		defer s.node.Blockstore.PinLock(ctx).Unlock(ctx)
		for n := range in { // to the end, because the sender waits until its channel is drained
			if err == nil {
				err = s.store(ctx, n)
			}
		}
		return err
	})
}

var errMismatch = errors.New("the content does not hash to the CID")

func (s *Service) store(ctx context.Context, n api.NodeWithMeta) error {
	if sum, err := n.Cid.Prefix().Sum(n.Data); err != nil || !sum.Equals(n.Cid.Cid) {
		return fmt.Errorf("store block %s: %w", n.Cid, errMismatch)
	}
	block, err := blocks.NewBlockWithCid(n.Data, n.Cid.Cid)
	if err != nil {
		return err
	}
	return s.node.Blocks.AddBlock(ctx, block)
}
