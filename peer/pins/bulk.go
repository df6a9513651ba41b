package pins

import (
	"context"
	"errors"
	"fmt"
	"slices"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinmerge"
	"github.com/underlay/underlay/consensus/pinset"
)

// Change is a pin or an unpin for ChangePins.
type Change struct {
	pinset.Op
	Amends bool           // the pin has the effect of Amend
	Reset  pinmerge.Reset // see Amend
}

// decisionFor returns the decision for a change that is not an unpin.
func (p *Pinset) decisionFor(ctx context.Context, change Change) decision {
	if change.Amends {
		return p.amended(ctx, change.Pin.Cid, change.Pin.PinOptions, change.Reset)
	}
	return p.withOptions(ctx, change.Pin.Cid, change.Pin.PinOptions)
}

// ChangePins makes many changes, in one log entry as far as possible, and returns their errors in
// the same order. The effect is the same as calling Pin and Unpin one by one. Only the CID
// and the options of a pin count. Changes of the same CID take effect one after the other.
// ChangePins does not wait for blocks.
func (p *Pinset) ChangePins(ctx context.Context, changes []Change) []error {
	results := make([]error, len(changes))
	ops := make([]pinset.Op, 0, len(changes))
	places := make([]int, 0, len(changes)) // places[i] is the index in changes of ops[i]
	var single []int                       // indexes of the changes that need a commit of their own
	seen := make(map[clusterapi.Cid]bool, len(changes))
	for i, change := range changes {
		isRepeated := seen[change.Pin.Cid]
		seen[change.Pin.Cid] = true
		op, err := p.prepareChange(ctx, change)
		// Commit this change separately if its CID is repeated, or if it failed, perhaps on stale state.
		if err != nil || isRepeated {
			single = append(single, i)
			continue
		}
		ops, places = append(ops, op), append(places, i)
	}
	done, err := p.o.Consensus.Commit(ctx, consensus.CommitOptions{OnLeader: true}, ops...)
	for i, place := range places {
		if err != nil {
			results[place] = fmt.Errorf("commit change of %s: %w", changes[place].Pin.Cid, err)
			continue
		}
		results[place] = done.Errs[i]
		if errors.Is(results[place], consensus.ErrConflict) {
			single = append(single, place)
		}
	}
	slices.Sort(single)
	for _, i := range single {
		results[i] = p.commitChange(ctx, changes[i])
	}
	return results
}

// prepareChange returns the operation for a change, conditional on the pin revision that this
// peer knows.
func (p *Pinset) prepareChange(ctx context.Context, change Change) (pinset.Op, error) {
	c := change.Pin.Cid
	entry, err := p.o.Consensus.Local().Entry(ctx, c)
	switch {
	case err != nil:
	case change.Removes():
		entry, err = p.unpinUnsharded(ctx, entry)
	default:
		entry, err = p.Allocator.decideEntry(ctx, Write{}, entry, p.decisionFor(ctx, change))
	}
	return entry.Op(), err
}

// commitChange commits a single change.
func (p *Pinset) commitChange(ctx context.Context, change Change) error {
	c := change.Pin.Cid
	if change.Removes() {
		_, _, err := p.removeClaim(ctx, c)
		return err
	}
	_, err := p.commitClaim(ctx, Write{}, c, p.decisionFor(ctx, change))
	return err
}
