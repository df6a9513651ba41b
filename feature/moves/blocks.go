package moves

import (
	"context"
	"errors"
	"fmt"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/verifcid"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/internal/blockhash"
	"github.com/underlay/underlay/peer/ipfs"
	store "github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/ipfs/dags"
	"github.com/underlay/underlay/peer/ipfs/packs"
)

// walk calls visit once for each block of a pin, depth first. visit returns the block's links.
func (r *run) walk(ctx context.Context, pin clusterapi.Pin,
	visit func(cid.Cid) ([]cid.Cid, error)) error {
	if pin.MaxDepth == 0 {
		_, err := visit(pin.Cid.Cid)
		return err
	}
	visits := dags.Visits{Dir: r.o.Node.Repo.Path()}
	defer visits.Close()
	return visits.Walk(ctx, pin.Cid.Cid, visit)
}

// block reads a block from this peer's store. A dry run also reads from the source repository,
// because it has not added that repository to the store.
func (r *run) block(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	if r.dry && r.repo != nil {
		data, err := r.repo.Get(c.Hash())
		if err == nil && blockhash.Matches(ctx, c, data) {
			return blocks.NewBlockWithCid(data, c)
		}
	}
	return r.o.Node.Blockstore.Get(ctx, c)
}

// links returns the links of a block that this peer has, or that a dry run has pretended to store.
// It fails for a block that other peers would refuse.
func (r *run) links(ctx context.Context, c cid.Cid) ([]cid.Cid, error) {
	if err := checkCID(c); err != nil {
		return nil, err
	}
	if b, ok := r.dryBlocks.Load(string(c.Hash())); ok {
		return b.(dryBlock).links, b.(dryBlock).err
	}
	if c.Type() == cid.Raw {
		size, err := r.o.Node.Blockstore.GetSize(ctx, c)
		if err == nil {
			return nil, store.CheckSize(c, size)
		}
		if !ipld.IsNotFound(err) {
			return nil, err
		}
	}
	b, err := r.block(ctx, c)
	if errors.Is(err, packs.ErrCannotRead) {
		return nil, err
	}
	if err != nil {
		return nil, missingError{fmt.Errorf("block %s is missing or damaged", c)}
	}
	if err := store.CheckSize(c, len(b.RawData())); err != nil {
		return nil, err
	}
	return decodeLinks(b)
}

// checkCID refuses a CID that no peer accepts, such as one with a weak hash.
func checkCID(c cid.Cid) error {
	if err := verifcid.ValidateCid(verifcid.DefaultAllowlist, c); err != nil {
		return fmt.Errorf("block %s: %w", c, err)
	}
	return nil
}

func isTooLarge(err error) bool { return errors.As(err, new(store.TooLargeError)) }

// checkComplete returns nil if this peer has all blocks of a pin.
func (r *run) checkComplete(ctx context.Context, pin clusterapi.Pin) error {
	held, err := r.o.Local.Has(ctx, pin)
	if err != nil || held {
		return err
	}
	return r.walk(ctx, pin, func(c cid.Cid) ([]cid.Cid, error) { return r.links(ctx, c) })
}

// store stores a block, unless this peer has it. The progress counts a block once, even if several
// workers store it.
func (r *run) store(ctx context.Context, b blocks.Block) error {
	if err := checkCID(b.Cid()); err != nil {
		return err
	}
	_, err, _ := r.storeGroup.Do(string(b.Cid().Hash()), func() (any, error) {
		return nil, r.storeIfAbsent(ctx, b)
	})
	return err
}

func (r *run) storeIfAbsent(ctx context.Context, b blocks.Block) error {
	unread := !r.dry && ipfs.ColdReads(r.o.Node).CheckSuspect(ctx, b.Cid()) != nil
	here, err := r.o.Node.Blockstore.Has(ctx, b.Cid())
	if err != nil || here && !unread {
		return err
	}
	if r.dry {
		r.storeLinks(b)
		return nil
	}
	if err := r.o.Node.Blocks.AddBlock(ctx, b); err != nil {
		return fatalError{fmt.Errorf("store block %s: %w", b.Cid(), err)}
	}
	r.countBytes(len(b.RawData()))
	return nil
}
