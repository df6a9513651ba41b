package spill

import (
	"context"
	"errors"
	"fmt"
	"slices"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	block "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/peer/ipfs/blocks"
)

const (
	// maxBatch is the size of the batches in which an upload is moved to a new spill target, in bytes.
	maxBatch = 4 << 20
	// maxMovableBlocks bounds the memory for the CIDs of an upload. An upload with more distinct
	// blocks cannot move to another member.
	maxMovableBlocks = 1 << 19
)

// upload is the blocks that a request has stored. They are all in one place, because a full member
// soon removes the unreferenced blocks that it has.
type upload struct {
	target    *session // the member that has the blocks; nil if this peer has them
	cids      map[cid.Cid]struct{}
	bytes     uint64    // the size of the blocks in cids; it stops growing once immovable is set
	immovable bool      // true if the upload has exceeded maxMovableBlocks; cids is then nil
	tried     []peer.ID // the members that were asked to take the upload
}

// note records stored blocks, so that they can be moved later.
func (u *upload) note(stored []block.Block) {
	if u.immovable {
		return
	}
	if u.cids == nil {
		u.cids = make(map[cid.Cid]struct{})
	}
	for _, b := range stored {
		if _, noted := u.cids[b.Cid()]; !noted {
			u.cids[b.Cid()] = struct{}{}
			u.bytes += uint64(len(b.RawData()))
		}
	}
	if len(u.cids) > maxMovableBlocks {
		u.cids, u.immovable = nil, true
	}
}

func sizeOf(all []block.Block) (bytes uint64) {
	for _, b := range all {
		bytes += uint64(len(b.RawData()))
	}
	return bytes
}

// Put implements blocks.Overflow.
func (sp *Spiller) Put(ctx context.Context, all []block.Block,
	here func(context.Context) error) error {
	if sp.Used() {
		return sp.addToUpload(ctx, all, nil)
	}
	full := here(blocks.WithoutWaiting(ctx))
	if full != nil && !IsFull(full) {
		return full
	}
	err := sp.addToUpload(ctx, all, full)
	if err == nil || sp.Used() {
		return err
	}
	full = here(ctx) // storing on this peer may wait for a garbage collection
	switch {
	case full == nil:
		return sp.addToUpload(ctx, all, nil)
	case IsFull(full):
		return err
	}
	return full
}

// addToUpload adds blocks to the upload, and sends them to its target if it has one. full is the
// error with which this peer has refused them, or nil.
func (sp *Spiller) addToUpload(ctx context.Context, all []block.Block, full error) error {
	sp.mu.Lock()
	defer sp.mu.Unlock()
	err := full
	if s := sp.upload.target; s != nil {
		err = send(ctx, s, all)
	}
	if IsFull(err) {
		err = sp.move(ctx, all, err)
	}
	if err == nil {
		sp.upload.note(all)
	}
	return err
}

// move sends the whole upload and more blocks to a new spill target. full is the error with which
// this peer or the present target has refused the blocks.
func (sp *Spiller) move(ctx context.Context, more []block.Block, full error) error {
	if sp.upload.immovable {
		return full
	}
	if err := sp.checkMaySpill(ctx, full); err != nil {
		return err
	}
	cluster, err := sp.o.Cluster(ctx)
	if err != nil {
		return err
	}
	u := &sp.upload
	targets := chooseTargets(cluster, u.bytes+sizeOf(more), append(slices.Clip(u.tried), sp.o.ID))
	if u.target != nil {
		slices.Reverse(targets) // the target is full, so try the emptiest member first
	}
	err = full
	for _, id := range targets {
		u.tried = append(u.tried, id)
		err = sp.moveTo(ctx, id, more)
		if !IsFull(err) && !errors.Is(err, ErrTargetLost) {
			return err
		}
	}
	if IsFull(err) {
		return noMemberHasSpace(err)
	}
	return err
}

func (sp *Spiller) moveTo(ctx context.Context, id peer.ID, more []block.Block) error {
	to, err := sp.sessionWith(id)
	if err != nil {
		return err
	}
	var batch []block.Block
	var bytes int
	for c := range sp.upload.cids {
		b, err := sp.read(ctx, c)
		if err != nil {
			return fmt.Errorf("pass the upload on to peer %s: %w", id, err)
		}
		batch = append(batch, b)
		bytes += len(b.RawData())
		if bytes < maxBatch {
			continue
		}
		if err := send(ctx, to, batch); err != nil {
			return err
		}
		batch, bytes = nil, 0
	}
	if err := send(ctx, to, append(batch, more...)); err != nil {
		return err
	}
	sp.upload.target = to
	return nil
}

func send(ctx context.Context, to *session, all []block.Block) error {
	cmd := command{Verb: verbPut}
	for _, b := range all {
		cmd.Cids = append(cmd.Cids, b.Cid())
		cmd.Data = append(cmd.Data, b.RawData())
	}
	_, err := to.call(ctx, cmd)
	return err
}

// Get implements blocks.Overflow.
func (sp *Spiller) Get(ctx context.Context, c cid.Cid) (block.Block, error) {
	sp.mu.Lock()
	defer sp.mu.Unlock()
	if sp.upload.target == nil {
		return nil, ipld.ErrNotFound{Cid: c}
	}
	return sp.read(ctx, c)
}

// Whole reports whether the spill target has all blocks below a CID. It is false without a target.
func (sp *Spiller) Whole(ctx context.Context, c clusterapi.Cid) (bool, error) {
	sp.mu.Lock()
	defer sp.mu.Unlock()
	if sp.upload.target == nil {
		return false, nil
	}
	r, err := sp.upload.target.call(ctx, command{Verb: verbHas, Cids: []cid.Cid{c.Cid}})
	if err != nil {
		return false, err
	}
	return !r.Missing, nil
}

// read returns a block of the upload, from its spill target or from this peer.
func (sp *Spiller) read(ctx context.Context, c cid.Cid) (block.Block, error) {
	if sp.upload.target == nil {
		return sp.o.Blocks.Get(blocks.WithoutOverflow(ctx), c)
	}
	r, err := sp.upload.target.call(ctx, command{Verb: verbGet, Cids: []cid.Cid{c}})
	if err != nil {
		return nil, err
	}
	if r.Missing {
		return nil, ipld.ErrNotFound{Cid: c}
	}
	return block.NewBlockWithCid(r.Data, c)
}
