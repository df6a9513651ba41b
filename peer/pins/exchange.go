package pins

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus"
)

// usesKey is the metadata of a claim whose owner uses the content several times.
const usesKey = "uses"

// Use is content that its owner uses once more, or once less.
type Use struct {
	Cid  api.Cid
	Name string // of the pin
	Less bool
	// Anew is no further use. It gives the claim this name, and the account that pays now.
	Anew bool
	// Uploaded ends the claim of the caller on the content, if that ends within an hour anyway: it
	// only protected an upload.
	Uploaded bool
}

// Exchange commits the operations that decide returns, together with the claims of an owner on the
// content that it uses more or less: all or none. The owner has one claim on a CID, however often
// it uses that. gained is the content that it may use more; Exchange fetches and pins it on this
// peer first.
//
// decide may be called several times, as in consensus.Transact, whose errors Exchange returns. The
// caller holds the node's pin lock during Exchange, and not during await, which waits for the
// holders that an acknowledgement needs. pause releases the lock until resume is called.
func (p *Pinset) Exchange(ctx context.Context, owner string, gained []api.Cid,
	pause func(context.Context) (resume func()),
	decide func(context.Context) ([]Use, []consensus.Op, error)) (await func(context.Context) error,
	err error) {
	var local []api.Pin
	defer func() {
		if err != nil {
			for _, pin := range local {
				p.takeBack(pin, err)
			}
		}
	}()
	for _, c := range gained { // first, because fetchMissing may take the pin lock again
		defer p.o.Node.HoldPart(c.Cid)()
		if err := p.fetchMissing(ctx, api.PinCid(c), pause); err != nil {
			return nil, err
		}
	}
	for _, c := range gained {
		pin := api.PinCid(c)
		// The lock keeps the local pin until this peer has applied the commit.
		defer p.o.Node.Lock(c.Cid)()
		if err := p.o.Node.Pin(ctx, pin); err != nil {
			return nil, err
		}
		local = append(local, pin)
	}
	var claimed []consensus.Entry
	done, err := p.o.Consensus.Transact(ctx, func(ctx context.Context) ([]consensus.Op, error) {
		uses, ops, err := decide(ctx)
		if err != nil {
			return nil, err
		}
		if claimed, err = p.claimUses(ctx, owner, uses); err != nil {
			return nil, err
		}
		for _, entry := range claimed {
			ops = append(ops, entry.Counting(nil)...) // for the accounts of its claims
		}
		return ops, nil
	})
	if err != nil {
		return nil, err
	}
	if err := p.o.Consensus.WaitApplied(ctx, done.Index); err != nil {
		return nil, fmt.Errorf("%w: committed, but not applied here: %w", consensus.ErrUnknownOutcome,
			err)
	}
	return p.awaitAll(claimed, done.Index), nil
}

// awaitAll returns the function that waits for the holders of all pins.
func (p *Pinset) awaitAll(entries []consensus.Entry, index uint64) func(context.Context) error {
	var waits []func(context.Context) error
	for _, entry := range entries {
		if entry.Pin.Defined() {
			waits = append(waits, p.awaitHolders(entry.Pin, index))
		}
	}
	return func(ctx context.Context) error {
		var errs []error
		for _, wait := range waits {
			errs = append(errs, wait(ctx))
		}
		return errors.Join(errs...)
	}
}

// claimUses returns the changed pins of the content that an owner uses more or less.
func (p *Pinset) claimUses(ctx context.Context, owner string,
	uses []Use) (changed []consensus.Entry, err error) {
	more, names := make(map[api.Cid]int), make(map[api.Cid]string)
	uploaded, anew := make(map[api.Cid]bool), make(map[api.Cid]bool)
	var order []api.Cid
	for _, u := range uses {
		if _, seen := more[u.Cid]; !seen {
			order = append(order, u.Cid)
		}
		if u.Less {
			more[u.Cid]--
			continue
		}
		if more[u.Cid]++; u.Anew {
			more[u.Cid]--
			anew[u.Cid] = true
		}
		names[u.Cid], uploaded[u.Cid] = u.Name, u.Uploaded
	}
	slices.SortStableFunc(order, func(a, b api.Cid) int { // less first, so that its bytes are free
		return cmp.Compare(more[a], more[b])
	})
	for _, c := range order {
		if more[c] == 0 && !anew[c] {
			continue
		}
		entry, err := p.o.Consensus.Local().Entry(ctx, c)
		if err != nil {
			return nil, err
		}
		next, err := p.useMore(ctx, entry, owner, names[c], more[c])
		if err != nil {
			return nil, err
		}
		if uploaded[c] { // afterwards, so that the holders of the upload stay
			next = p.Relax(ctx, next.Without(temporary(consensus.OwnerOf(ctx).Name, p.o.Now())))
		}
		if next.Pin.Defined() || entry.Pin.Defined() {
			changed = append(changed, next)
		}
	}
	return changed, nil
}

// temporary selects the claim of an owner that ends within an hour.
func temporary(owner string, now time.Time) func(consensus.Claim) bool {
	return func(c consensus.Claim) bool {
		return c.Owner == owner && c.Pin.ExpiredAt(now.Add(time.Hour))
	}
}

// useMore returns an entry whose owner uses the content so many times more.
func (p *Pinset) useMore(ctx context.Context, entry consensus.Entry, owner, name string,
	more int) (consensus.Entry, error) {
	pin, count := entry.Of(owner), 0
	if pin.Defined() {
		count = 1
		if n, err := strconv.Atoi(pin.Metadata[usesKey]); err == nil {
			count = n
		}
	}
	if count += more; count <= 0 {
		return p.Relax(ctx, entry.Without(func(c consensus.Claim) bool { return c.Owner == owner })), nil
	}
	if !pin.Defined() {
		pin = api.PinWithOpts(entry.Cid, api.PinOptions{Name: name})
	} else if more == 0 {
		pin.Name = name
	}
	pin.Metadata = maps.Clone(pin.Metadata)
	delete(pin.Metadata, usesKey)
	if count > 1 {
		if pin.Metadata == nil {
			pin.Metadata = make(map[string]string)
		}
		pin.Metadata[usesKey] = strconv.Itoa(count)
	}
	return p.Claim(ctx, entry, owner, pin)
}
