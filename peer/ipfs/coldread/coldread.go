// Package coldread serves the readers of cold blocks. It passes on their hints, limits the requests
// of anonymous visitors, and gets a visitor's block from the members if the place fails. Readers
// that need only links get placeholders for cold leaves.
//
// Promise: anonymous visitors cause at most 100 requests a second for cold blocks below 64 KiB, in
// this peer's place and in those of the members together. Larger blocks are not limited, because
// their traffic costs far more than their requests.
//
// Not promised: that a hint is followed, or that visitors share the limit fairly.
//
// peer/ipfs/DESIGN.md lists the readers.
package coldread

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/golang-lru/v2"
	"github.com/ipfs/boxo/blockstore"
	block "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"
	"golang.org/x/time/rate"

	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/ipfs/packs"
)

const (
	// Anonymous visitors get smallPerSecond cold blocks of less than smallBytes.
	smallBytes, smallPerSecond = 64 << 10, 100
	// maxWait bounds a visitor's wait for its turn.
	maxWait = 10 * time.Second
	// maxPrepaid bounds the hinted blocks whose reads are remembered as counted.
	maxPrepaid = 1024
)

var errTooMany = fmt.Errorf("%w: anonymous visitors request more than %d small cold blocks a "+
	"second; try again later", packs.ErrCannotRead, smallPerSecond)

// Index is the part of packs.Store that knows the cold blocks.
type Index interface {
	ColdSize(multihash.Multihash) (size int, cold bool)
	Hint(...multihash.Multihash)
	CheckSuspect(context.Context, multihash.Multihash) error
	IsLeaf(cid.Cid) bool
	Keep(multihash.Multihash) (leaf bool, err error)
	Unconfirmed(multihash.Multihash) bool
	ConfirmedSize(multihash.Multihash) (size int, confirmed bool)
}

// Reads serves the readers of one node. Any goroutine may use it. Its nil value has no cold blocks
// and no limit.
type Reads struct {
	index     Index // nil without the setting
	onFailure func(context.Context, error) error
	small     *rate.Limiter
	prepaid   *lru.Cache[cid.Cid, struct{}]
}

// New returns the reads of a store, whose index is nil without the setting. onFailure gets each
// packs.ErrCannotRead with the context of its read, because kubo's code loses it. It may be nil.
func New(index Index, onFailure func(context.Context, error) error) *Reads {
	prepaid, _ := lru.New[cid.Cid, struct{}](maxPrepaid) // fails only without a size
	return &Reads{index: index, onFailure: onFailure, prepaid: prepaid,
		small: rate.NewLimiter(smallPerSecond, smallPerSecond)}
}

// Enabled reports whether this peer may have cold blocks.
func (r *Reads) Enabled() bool { return r != nil && r.index != nil }

// IsCold reports whether this peer has a block whose read needs a request to the place.
func (r *Reads) IsCold(c cid.Cid) bool {
	_, cold := r.size(c)
	return cold
}

// IsColdLeaf reports whether a block is cold and has no links, so that a walk need not read it.
func (r *Reads) IsColdLeaf(c cid.Cid) bool { return r.IsCold(c) && r.isLeaf(c) }

func (r *Reads) isLeaf(c cid.Cid) bool { return c.Type() == cid.Raw || r.index.IsLeaf(c) }

// IsUnconfirmed reports whether a block is cold, and a write may not rely on its object. It asks
// the place at most once a minute for each object.
func (r *Reads) IsUnconfirmed(c cid.Cid) bool {
	return r.Enabled() && r.index.Unconfirmed(c.Hash())
}

// Doubt returns packs.ErrCannotRead for a cold block while the place is in doubt. It sends no
// request.
func (r *Reads) Doubt(c cid.Cid) error {
	if r.Enabled() {
		if _, err := r.index.Keep(c.Hash()); errors.Is(err, packs.ErrCannotRead) {
			return err
		}
	}
	return nil
}

// CheckSuspect is for a write that relies on a stored block without putting it. After damage in the
// peer's cold store it reads a cold block, which then counts as missing if it is damaged. An error
// means that the block could not be read.
func (r *Reads) CheckSuspect(ctx context.Context, c cid.Cid) error {
	if !r.Enabled() {
		return nil
	}
	return r.index.CheckSuspect(ctx, c.Hash())
}

func (r *Reads) size(c cid.Cid) (size int, cold bool) {
	if !r.Enabled() {
		return 0, false
	}
	return r.index.ColdSize(c.Hash())
}

// Hint starts to fetch a cold block that the reader of ctx needs soon. It never waits. It returns
// false if the limit for anonymous visitors allows no request now; the caller may repeat it later.
func (r *Reads) Hint(ctx context.Context, c cid.Cid) bool {
	size, cold := r.size(c)
	if !cold {
		return true
	}
	if isLimited(ctx, size) {
		if !r.small.Allow() {
			return false
		}
		r.prepaid.Add(c, struct{}{})
	}
	r.index.Hint(c.Hash())
	return true
}

func isLimited(ctx context.Context, size int) bool {
	return size < smallBytes && blocks.IsAnonymous(ctx)
}

// Admit waits until the reader of ctx may cause a request for a cold block of this size. It fails
// with packs.ErrCannotRead if too many are waiting.
func (r *Reads) Admit(ctx context.Context, size int) error {
	if r == nil || !isLimited(ctx, size) {
		return nil
	}
	turn := r.small.Reserve()
	if turn.Delay() > maxWait {
		turn.Cancel()
		return errTooMany
	}
	if !syncs.Sleep(ctx, turn.Delay()) {
		turn.Cancel()
		return ctx.Err()
	}
	return nil
}

// NoteFailure passes a packs.ErrCannotRead to the request of ctx. It returns err.
func (r *Reads) NoteFailure(ctx context.Context, err error) error {
	if r == nil || r.onFailure == nil || !errors.Is(err, packs.ErrCannotRead) {
		return err
	}
	return r.onFailure(ctx, err)
}

// Store returns a blockstore that applies the rules for visitors; see blocks.ForVisitor.
// fromMembers returns a verified block, or nil. Without the setting Store returns below.
func (r *Reads) Store(below blockstore.Blockstore,
	fromMembers func(context.Context, cid.Cid) block.Block) blockstore.Blockstore {
	if !r.Enabled() {
		return below
	}
	return visitedStore{below, r, fromMembers}
}

type visitedStore struct {
	blockstore.Blockstore
	reads       *Reads
	fromMembers func(context.Context, cid.Cid) block.Block
}

// Get implements blockstore.Blockstore. Only a visitor's block comes from the members after a
// failure. Other readers would keep it, so a wrong key of the bucket would fill the disk.
func (s visitedStore) Get(ctx context.Context, c cid.Cid) (block.Block, error) {
	if err := s.admit(ctx, c); err != nil {
		return nil, err
	}
	b, err := s.Blockstore.Get(ctx, c)
	if errors.Is(err, packs.ErrCannotRead) && blocks.IsVisitor(ctx) {
		if b := s.fromMembers(ctx, c); b != nil {
			_ = s.Put(ctx, b) // into the cache, which promises nothing
			return b, nil
		}
		// The cause names the bucket and its key, which are not for visitors. The status has it.
		err = fmt.Errorf("read block %s: %w", c, packs.ErrCannotRead)
	}
	return b, s.reads.NoteFailure(ctx, err)
}

func (s visitedStore) admit(ctx context.Context, c cid.Cid) error {
	if !blocks.IsAnonymous(ctx) || blocks.RefusesCold(ctx) || s.reads.prepaid.Remove(c) {
		return nil
	}
	if size, cold := s.reads.size(c); cold {
		return s.reads.Admit(ctx, size)
	}
	return nil
}
