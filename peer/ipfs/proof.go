package ipfs

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"sync"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/peer/ipfs/packs"
)

// This file decides whether a local pin counts as a copy. Its blocks were stored when it entered
// the table. After each loss in the store, it counts only when they have been looked up again.

// CopyState describes a node's copy of a pin.
type CopyState int

// Only a proven copy counts. Collections keep the blocks of unchecked and partial ones too.
const (
	NoCopy        CopyState = iota // there is no local pin in the wanted mode
	UncheckedCopy                  // the store may have lost blocks since the last lookup
	PartialCopy                    // the last lookup has missed a block
	ProvenCopy                     // all blocks are on the disk
)

// proofs remembers the results of lookups.
type proofs struct {
	mu     sync.Mutex
	all    packs.Losses             // as of which all pins but the partial ones are whole
	single map[cid.Cid]packs.Losses // the pins that were proven after later losses
	// walked is the number of unlisted losses that a check of all pins has covered. It is ahead of all
	// while the place is in doubt.
	walked  uint64
	partial map[cid.Cid]bool
}

func newProofs() *proofs {
	return &proofs{single: make(map[cid.Cid]packs.Losses), partial: make(map[cid.Cid]bool)}
}

// state returns the state of a local pin as of the given loss counts.
func (p *proofs) state(c cid.Cid, losses packs.Losses) CopyState {
	p.mu.Lock()
	defer p.mu.Unlock()
	switch proven, ok := p.single[c]; {
	case p.partial[c]:
		return PartialCopy
	case p.all == losses, ok && proven == losses:
		return ProvenCopy
	}
	return UncheckedCopy
}

// setProven records that a pin was whole as of the given loss counts. The caller holds the CID's
// lock.
func (p *proofs) setProven(c cid.Cid, losses packs.Losses) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.partial, c)
	if p.all != losses {
		p.single[c] = losses
	}
}

// setPartial records that a pin misses a block. The caller holds the CID's lock.
func (p *proofs) setPartial(c cid.Cid) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.partial[c] = true
}

func (p *proofs) forget(c cid.Cid) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.partial, c)
	delete(p.single, c)
}

// setAll records that all pins were looked up as of the given loss counts.
func (p *proofs) setAll(losses packs.Losses) {
	p.mu.Lock()
	defer p.mu.Unlock()
	later := make(map[cid.Cid]packs.Losses)
	for c, proven := range p.single {
		if proven.Listed > losses.Listed || proven.Unlisted > losses.Unlisted {
			later[c] = proven
		}
	}
	p.all, p.single, p.walked = losses, later, losses.Unlisted
}

// setWalked is setAll for a check that could not rely on the cold blocks. It proves no pin.
func (p *proofs) setWalked(losses packs.Losses) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.walked = losses.Unlisted
}

// hasWalked reports whether all pins were looked up since the last unlisted loss.
func (p *proofs) hasWalked(losses packs.Losses) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.walked == losses.Unlisted
}

// summary returns the argument of the last setAll, and the number of partial pins.
func (p *proofs) summary() (checked packs.Losses, partial int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.all, len(p.partial)
}

// Losses returns the losses of the node's store.
func (p *LocalPins) Losses() packs.Losses { return p.store.Losses() }

// Doubt returns the reason why the node's cold blocks do not count, or nil.
func (p *LocalPins) Doubt() error { return p.store.doubt() }

// PlaceFails is packs.Tier.PlaceFails for the node's store.
func (p *LocalPins) PlaceFails() (fails, lasting bool) {
	if store, packed := p.store.(packStore); packed {
		return store.Tier().PlaceFails()
	}
	return false, false
}

// AllChecked reports whether no copy is unchecked.
func (p *LocalPins) AllChecked() bool {
	checked, _ := p.proofs.summary()
	return checked == p.Losses()
}

// State returns the state of the node's copy of a pin. It looks up no block.
func (p *LocalPins) State(ctx context.Context, wanted clusterapi.Pin) (CopyState, error) {
	status, err := p.Status(ctx, wanted.Cid.Cid)
	if err != nil || status != statusOf(wantedMode(wanted)) {
		return NoCopy, err
	}
	return p.proofs.state(wanted.Cid.Cid, p.Losses()), nil
}

// Has reports whether the node has a proven copy of a pin. Every count of copies rests on it.
func (p *LocalPins) Has(ctx context.Context, wanted clusterapi.Pin) (bool, error) {
	state, err := p.State(ctx, wanted)
	return state == ProvenCopy, err
}

// ErrCopyInDoubt reports a copy that stays unchecked until the cold place works again. A fetch
// would only fill the disk.
var ErrCopyInDoubt = errors.New("the copy is in doubt")

// Prove is Has, but first looks up the blocks of an unchecked copy. The caller holds the CID's
// lock, and fetches a copy that is not whole. The error may be ErrCopyInDoubt.
func (p *LocalPins) Prove(ctx context.Context, wanted clusterapi.Pin) (bool, error) {
	state, err := p.State(ctx, wanted)
	if state != UncheckedCopy {
		return state == ProvenCopy, err
	}
	err = p.PinLocally(ctx, wanted)
	if errors.Is(err, packs.ErrCannotRead) {
		return false, fmt.Errorf("%w: %w", ErrCopyInDoubt, err)
	}
	if err != nil { // the fetch reports a lasting failure
		p.proofs.setPartial(wanted.Cid.Cid)
		return false, ctx.Err()
	}
	return true, nil
}

// PinLocally pins locally stored blocks. If the store may have lost some of them, it looks them up,
// and fails unless all are there. The caller holds the CID's lock.
func (p *LocalPins) PinLocally(ctx context.Context, wanted clusterapi.Pin) error {
	c, losses := wanted.Cid.Cid, p.Losses()
	if p.proofs.state(c, losses) != ProvenCopy || !p.store.Intact() {
		check := storedCheck{LocalPins: p, endsAtDoubt: true}
		if err := check.lookUp(ctx, wanted); err != nil {
			return err
		}
	}
	p.noteRead(ctx, c)
	if err := p.pinner.PinWithMode(ctx, c, wantedMode(wanted), ""); err != nil {
		return err
	}
	// The check of all pins after such a loss may have read the table too early.
	if now := p.Losses(); now != losses {
		return p.proveAgain(ctx, wanted, now)
	}
	p.proofs.setProven(c, losses)
	return nil
}

// proveAgain stands in for the check of all pins, for a pin that it may have missed.
func (p *LocalPins) proveAgain(ctx context.Context, wanted clusterapi.Pin, now packs.Losses) error {
	c, check := wanted.Cid.Cid, storedCheck{LocalPins: p}
	p.proofs.setPartial(c)
	if err := errors.Join(check.lookUp(ctx, wanted), p.SyncBlocks(ctx)); err != nil {
		p.refetch()
		return err
	}
	if check.doubted != nil {
		p.proofs.forget(c)
		return cannotCheck(wanted, check.doubted)
	}
	p.proofs.setProven(c, now)
	return nil
}

// lookUp is run for a request, which shows its error to a client.
func (p *storedCheck) lookUp(ctx context.Context, wanted clusterapi.Pin) error {
	err := p.run(ctx, wanted.Cid.Cid, wanted.MaxDepth == 0)
	if errors.Is(err, packs.ErrCannotRead) {
		return cannotCheck(wanted, err)
	}
	if err != nil {
		return httperr.With(http.StatusServiceUnavailable,
			fmt.Errorf("this peer has lost blocks of %s; try again: %w", wanted.Cid, err))
	}
	return nil
}

func cannotCheck(wanted clusterapi.Pin, cause error) error {
	return fmt.Errorf("look up the blocks of %s: %w", wanted.Cid, cause)
}
