package moves

import (
	"context"
	"errors"
	"fmt"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/peer/ipfs/dags"
)

// A dry run stores and commits nothing. This file predicts the problems that a real run finds while
// it stores and commits.

// dryBlock is all that a dry run keeps of a block.
type dryBlock struct {
	links []cid.Cid
	err   error // the error of decoding the block; reported only if a pin needs the block
}

// storeLinks replaces the storing of a block in a dry run. It keeps only the links, in memory.
func (r *run) storeLinks(b blocks.Block) {
	links, err := decodeLinks(b)
	if _, again := r.dryBlocks.LoadOrStore(string(b.Cid().Hash()), dryBlock{links, err}); !again {
		r.countBytes(len(b.RawData()))
	}
}

// decodeLinks is dags.DecodeLinks with the block's CID in its error.
func decodeLinks(b blocks.Block) ([]cid.Cid, error) {
	links, err := dags.DecodeLinks(b)
	if err != nil {
		return nil, fmt.Errorf("block %s cannot be decoded: %w", b.Cid(), err)
	}
	return links, nil
}

// predictMissing, in a dry run, reports a pin as a problem if no member has one of its blocks.
func (r *run) predictMissing(ctx context.Context, pin clusterapi.Pin) error {
	if !r.dry {
		return nil
	}
	err := r.checkComplete(ctx, pin)
	if errors.As(err, new(missingError)) {
		err = r.checkInCluster(ctx, pin)
	}
	return r.report(ctx, pin.Cid.String(), pin.Name, err)
}

// checkInCluster returns nil if the members together have all blocks of a pin.
func (r *run) checkInCluster(ctx context.Context, pin clusterapi.Pin) error {
	read, err := r.memberReader(ctx)
	if err != nil {
		return err
	}
	return r.walk(ctx, pin, func(c cid.Cid) ([]cid.Cid, error) {
		links, err := r.links(ctx, c)
		if errors.As(err, new(missingError)) {
			switch b, err := read(c); {
			case err != nil:
				return nil, err
			case b != nil:
				return decodeLinks(b)
			}
		}
		return links, err
	})
}

// predictNoSpace reports a problem if the new content of a dry run does not fit on the peers, or in
// the quota of its account.
func (r *run) predictNoSpace(ctx context.Context) error {
	if !r.dry {
		return nil
	}
	err := errors.Join(r.o.Pinset.Allocator.CheckSpace(ctx, r.record.Bytes), r.checkQuota(ctx))
	return r.report(ctx, "the new content", "", err)
}

// checkQuota returns an error if the new pins or bytes of a dry run exceed the account's quota. A
// real run may be charged more.
func (r *run) checkQuota(ctx context.Context) error {
	account := authz.OwnerOf(ctx)
	if !account.Limited() {
		return nil
	}
	used, err := r.o.State.Usage(ctx, account.Name)
	if err != nil {
		return fatalError{err}
	}
	pins := uint64(max(0, r.record.Pins-r.record.Known))
	if pins > 0 && account.MaxPins > 0 && used.Pins+pins > account.MaxPins {
		return fmt.Errorf("over quota: the account has %d of %d pins (max_pins), and this adds %d",
			used.Pins, account.MaxPins, pins)
	}
	if r.record.Bytes > 0 && account.MaxBytes > 0 && used.Bytes+r.record.Bytes > account.MaxBytes {
		return r.o.State.Quotas.OverBytes(account, r.record.Bytes)
	}
	return nil
}
