package pins

import (
	"context"
	"errors"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	block "github.com/ipfs/go-block-format"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/pins/prefetch"
	"github.com/underlay/underlay/peer/pins/spill"
)

// WriteOptions say what a Write does for the blocks of its request.
type WriteOptions struct {
	Merge bool // see Write.Merge

	// Protect protects the blocks from garbage collection until Write.End. Otherwise the caller must
	// protect them, as kubo's commands do with the node's pin lock.
	Protect bool

	// Spill sends the blocks to another member if this peer has no space for them. Owner and Pin
	// describe the intended claim; nothing is sent if that claim needs this peer as a holder.
	Spill bool
	Owner string
	Pin   clusterapi.PinOptions

	// Announce lets the future holders fetch a large upload while it runs. If Placed is set, the field
	// Holders lists them. Otherwise they are chosen as for a pin with the default options.
	Announce bool
	Placed   bool
	Holders  []peer.ID
}

// Write is one request that stores or fetches content, and commits claims on it. Every step that
// depends on the request's state takes the Write as an argument. Copies of a Write share the state
// that its WriteOptions set up, and may be used from any goroutine.
//
// The zero Write is for a change that stores no blocks. It need not be ended.
type Write struct {
	// Merge is set for a request that adds content. If the owner has already pinned that content, the
	// pin keeps its options; see mergeAdd.
	Merge bool
	// DefaultName is the name for an added pin that would otherwise have none; see mergeAdd.
	DefaultName string
	// Inherits gives an owner's first claim the name and the metadata of an existing pin.
	Inherits bool

	unprotect func()           // nil without WriteOptions.Protect
	spiller   *spill.Spiller   // nil without WriteOptions.Spill
	upload    *prefetch.Upload // nil without WriteOptions.Announce

	options consensus.CommitOptions // for the commit of the claims
	// gathered has the pins that are being committed. It is set only in the copy that commitContent
	// passes to its callback, and only if the write has a spiller.
	gathered gatheredPins
	// appendsTo is the previous entry of the log that the write's pin extends; zero: none.
	appendsTo logEntry
	// restoring makes the write accept fewer holders than a claim asks for. Package mover adds the
	// missing holders later.
	restoring bool
	// anyHolders makes the write accept a pin without a working holder.
	anyHolders bool
	// inheritsHolders says that the holders of a new pin have its blocks, so a full one may stay.
	inheritsHolders bool
}

// BeginWrite begins a write. The caller stores and reads the blocks with the returned context,
// passes the Write to the methods that commit their pins, and then calls End.
func (p *Pinset) BeginWrite(ctx context.Context, o WriteOptions) (context.Context, Write) {
	w := Write{Merge: o.Merge}
	if o.Protect {
		w.unprotect = p.o.Node.Protect()
	}
	if o.Spill {
		w.spiller = spill.Begin(ctx, spill.Options{ID: p.o.ID, Blocks: p.o.Blocks,
			Transport: p.o.Transport, Cluster: p.o.Cluster, Alive: p.o.Alive,
			OverQuota: p.o.Consensus.Quotas.OverBytes,
			MaySpill: func(ctx context.Context) (bool, error) {
				return p.Allocator.needNotHold(ctx, o.Owner, o.Pin)
			}})
	}
	if o.Announce {
		w.upload = p.o.Prefetcher.Begin(ctx, func(ctx context.Context) ([]peer.ID, error) {
			if o.Placed {
				return p.o.PrefetchHolders(o.Holders), nil
			}
			holders, err := p.Place(ctx, clusterapi.PinOptions{})
			return p.o.PrefetchHolders(holders), err
		})
	}
	return blocks.WithWrite(ctx, w), w
}

// writeOf returns the write of one of kubo's commands, which passes only its context to the pinner.
// It is zero if the command has none.
func writeOf(ctx context.Context) Write {
	w, _ := blocks.WriteOf(ctx).(Write)
	return w
}

// End stops announcing blocks to future holders, stops protecting the blocks from garbage
// collection, and ends the spill. Committed content stays, on this peer or on its spill target,
// until enough holders have it. End may be called twice.
func (w Write) End() {
	if w.upload != nil {
		w.upload.End()
	}
	if w.unprotect != nil {
		w.unprotect()
	}
	if w.spiller != nil {
		w.spiller.End()
	}
}

// SpillTarget returns the member that has the blocks of the write, or "" while they are on this
// peer.
func (w Write) SpillTarget() peer.ID {
	if w.spiller == nil {
		return ""
	}
	return w.spiller.Target()
}

// Overflow implements blocks.Write.
func (w Write) Overflow() blocks.Overflow {
	if w.spiller == nil {
		return nil
	}
	return w.spiller
}

// NoteStored implements blocks.Write.
func (w Write) NoteStored(fresh []block.Block) {
	if w.upload != nil {
		w.upload.NoteStored(fresh)
	}
}

// noteCommit tells the spiller that a commit has ended with the result err.
func (w Write) noteCommit(err error) {
	if w.spiller != nil {
		w.spiller.NoteCommit(errors.Is(err, consensus.ErrUnknownOutcome))
	}
}
