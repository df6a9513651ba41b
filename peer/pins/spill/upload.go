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
	// maxBatch is the size of the batches in which an upload is moved to a new lender, in bytes.
	maxBatch = 4 << 20
	// maxMovableBlocks bounds the memory for the CIDs of an upload. An upload with more distinct
	// blocks cannot move to another member.
	maxMovableBlocks = 1 << 19
)

// upload is the blocks that a request has stored. They are all in one place, because a full member
// soon removes the unreferenced blocks that it has.
type upload struct {
	lender    *session // the member that has the blocks; nil if this peer has them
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
func (l *Loan) Put(ctx context.Context, all []block.Block, here func(context.Context) error) error {
	if l.Used() {
		return l.addToUpload(ctx, all, nil)
	}
	full := here(blocks.WithoutWaiting(ctx))
	if full != nil && !IsFull(full) {
		return full
	}
	err := l.addToUpload(ctx, all, full)
	if err == nil || l.Used() {
		return err
	}
	full = here(ctx) // storing on this peer may wait for a garbage collection
	switch {
	case full == nil:
		return l.addToUpload(ctx, all, nil)
	case IsFull(full):
		return err
	}
	return full
}

// addToUpload adds blocks to the upload, and sends them to its lender if it has one. full is the
// error with which this peer has refused them, or nil.
func (l *Loan) addToUpload(ctx context.Context, all []block.Block, full error) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	err := full
	if s := l.upload.lender; s != nil {
		err = send(ctx, s, all)
	}
	if IsFull(err) {
		err = l.move(ctx, all, err)
	}
	if err == nil {
		l.upload.note(all)
	}
	return err
}

// move sends the whole upload and more blocks to a new lender. full is the error with which this
// peer or the present lender has refused the blocks.
func (l *Loan) move(ctx context.Context, more []block.Block, full error) error {
	if l.upload.immovable {
		return full
	}
	if err := l.checkMayBorrow(ctx, full); err != nil {
		return err
	}
	cluster, err := l.o.Cluster(ctx)
	if err != nil {
		return err
	}
	u := &l.upload
	asked := chooseLenders(cluster, u.bytes+sizeOf(more), append(slices.Clip(u.tried), l.o.ID))
	if u.lender != nil {
		slices.Reverse(asked) // the present lender is full, so ask the member with most room first
	}
	err = full
	for _, id := range asked {
		u.tried = append(u.tried, id)
		err = l.moveTo(ctx, id, more)
		if !IsFull(err) && !errors.Is(err, ErrLost) {
			return err
		}
	}
	if IsFull(err) {
		return noMemberHasRoom(err)
	}
	return err
}

func (l *Loan) moveTo(ctx context.Context, id peer.ID, more []block.Block) error {
	to, err := l.sessionWith(id)
	if err != nil {
		return err
	}
	var batch []block.Block
	var bytes int
	for c := range l.upload.cids {
		b, err := l.read(ctx, c)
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
	l.upload.lender = to
	return nil
}

func send(ctx context.Context, to *session, all []block.Block) error {
	o := order{Verb: verbPut}
	for _, b := range all {
		o.Cids = append(o.Cids, b.Cid())
		o.Data = append(o.Data, b.RawData())
	}
	_, err := to.ask(ctx, o)
	return err
}

// Get implements blocks.Overflow.
func (l *Loan) Get(ctx context.Context, c cid.Cid) (block.Block, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.upload.lender == nil {
		return nil, ipld.ErrNotFound{Cid: c}
	}
	return l.read(ctx, c)
}

// Whole reports whether the lender has all blocks below a CID. It is false without a lender.
func (l *Loan) Whole(ctx context.Context, c clusterapi.Cid) (bool, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.upload.lender == nil {
		return false, nil
	}
	r, err := l.upload.lender.ask(ctx, order{Verb: verbHas, Cids: []cid.Cid{c.Cid}})
	if err != nil {
		return false, err
	}
	return !r.Missing, nil
}

// read returns a block of the upload, from its lender or from this peer.
func (l *Loan) read(ctx context.Context, c cid.Cid) (block.Block, error) {
	if l.upload.lender == nil {
		return l.o.Blocks.Get(blocks.WithoutOverflow(ctx), c)
	}
	r, err := l.upload.lender.ask(ctx, order{Verb: verbGet, Cids: []cid.Cid{c}})
	if err != nil {
		return nil, err
	}
	if r.Missing {
		return nil, ipld.ErrNotFound{Cid: c}
	}
	return block.NewBlockWithCid(r.Data, c)
}
