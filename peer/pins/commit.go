package pins

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs-cluster/ipfs-cluster/state"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinmerge"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/peer/pins/placement"
	"github.com/underlay/underlay/peer/pins/replication"
)

// badPin returns the error for an invalid request.
func badPin(format string, args ...any) error {
	return httperr.With(http.StatusBadRequest, fmt.Errorf(format, args...))
}

// tooFewPeers reports a pin for which too few of the cluster's peers are connected.
type tooFewPeers struct{ error }

// HTTPStatus returns the status of the API response.
func (tooFewPeers) HTTPStatus() int { return http.StatusServiceUnavailable }

func (e tooFewPeers) Unwrap() error { return e.error }

// placementError returns the error for a pin that cannot get enough holders. Its status is 503 if
// absent members may return. It is 507 if enough members reply but are full.
func placementError(pin placement.Pin, c placement.Cluster, err error) error {
	alive := 0
	for _, m := range c.Members {
		if m.Presence == placement.Alive && !m.Edge {
			alive++
		} else if !m.Edge && m.FreeSpace > 0 { // an absent member with space may come back
			return tooFewPeers{err}
		}
	}
	if alive < pin.Write.Need {
		return tooFewPeers{err}
	}
	return httperr.With(http.StatusInsufficientStorage, tooFewPeers{
		fmt.Errorf("%w; add a peer, enlarge a disk or its storage.max (with cold packs, "+
			"storage.cold_max), or store less", err)})
}

// committedEntry is the entry of a pin right after a commit.
type committedEntry struct {
	pinset.Entry
	index uint64 // index of the commit's log entry
}

// commitClaim replaces the claim of the owner of ctx on a CID with the result of decide. The log
// entry contains the replication factors, the holders and the time, so all peers agree on them.
func (p *Pinset) commitClaim(ctx context.Context, w Write, c clusterapi.Cid,
	decide decision) (committedEntry, error) {
	return p.updateEntry(ctx, w, "pin", c, func(e pinset.Entry) (pinset.Entry, error) {
		return p.Allocator.decideEntry(ctx, w, e, decide)
	})
}

// decision computes an owner's new claim from its old one, which is undefined if there is none.
type decision = func(old clusterapi.Pin) (clusterapi.Pin, error)

// updateEntry replaces the entry of a CID with the result of change. action names the change in
// errors. As in consensus.Transact, change runs again after a conflict, so no concurrent change is
// lost.
func (p *Pinset) updateEntry(ctx context.Context, w Write, action string, c clusterapi.Cid,
	change func(pinset.Entry) (pinset.Entry, error)) (committedEntry, error) {
	var entry pinset.Entry
	var refused error
	done, err := p.o.Consensus.Transact(ctx, func(ctx context.Context) ([]pinset.Op, error) {
		entry, refused = p.o.Consensus.Local().Entry(ctx, c)
		if refused == nil {
			entry, refused = change(entry)
		}
		return w.gathered.withSpilledSizes(entry.Op()), refused
	}, w.options)
	switch {
	case err == nil:
		return committedEntry{entry, done.Index}, nil
	case refused != nil:
		return committedEntry{}, err
	}
	return committedEntry{}, fmt.Errorf("commit %s of %s: %w", action, c, err)
}

// RepinAt changes the options of a pin that has the given revision. With another revision the error
// is consensus.ErrConflict. RepinAt never adds a claim, but changes the caller's claim, or else the
// pin's only claim; see authz.Owner.EditableClaim. An earlier expiry counts as a removal; see
// authz.Removes.
func (p *Pinset) RepinAt(ctx context.Context, c clusterapi.Cid, opts clusterapi.PinOptions,
	revision uint64) (clusterapi.Pin, error) {
	entry, err := p.entryAtRevision(ctx, c, revision)
	if err != nil {
		return clusterapi.Pin{}, err
	}
	who := authz.OwnerOf(ctx)
	options := consensus.CommitOptions{OnLeader: true}
	claim, ok := who.EditableClaim(entry.Claims)
	switch {
	case !ok:
		return clusterapi.Pin{}, notOwnerError(c)
	case claim.Owner == who.Name:
		claim = who.ClaimOf(who.Name)
	case endsSooner(opts, claim.Pin.PinOptions) && !authz.Removes(ctx, authz.AccountOf(claim)):
		return clusterapi.Pin{}, httperr.With(http.StatusForbidden, fmt.Errorf("%s is pinned for "+
			"somebody else, and would expire sooner; change that on the pin's own page", c))
	default: // another owner's claim must not count against the caller's quota
		options.Payer = &authz.Owner{Name: claim.Owner}
	}
	entry, err = p.Allocator.Claim(ctx, Write{}, entry, claim, clusterapi.PinWithOpts(c, opts))
	if err != nil {
		return clusterapi.Pin{}, err
	}
	done, err := p.o.Consensus.Commit(ctx, options, entry.Op())
	if err := cmp.Or(err, done.Err()); err != nil {
		return clusterapi.Pin{}, fmt.Errorf("commit pin of %s: %w", c, err)
	}
	return entry.SeenBy(claim.Owner, p.o.Now()), nil
}

// endsSooner reports whether a claim expires earlier with the options next than with old.
func endsSooner(next, old clusterapi.PinOptions) bool {
	return !next.ExpireAt.IsZero() && (old.ExpireAt.IsZero() || next.ExpireAt.Before(old.ExpireAt))
}

// entryAtRevision returns a pin if it has the given revision.
func (p *Pinset) entryAtRevision(ctx context.Context, c clusterapi.Cid,
	revision uint64) (pinset.Entry, error) {
	entry, err := p.currentEntry(ctx, c)
	if err == nil && entry.Revision != revision {
		err = fmt.Errorf("pin of %s: %w", c, consensus.ErrConflict)
	}
	return entry, err
}

// awaitApplied waits until this peer has applied a commit.
func (p *Pinset) awaitApplied(ctx context.Context, index uint64) error {
	if err := p.o.Consensus.WaitApplied(ctx, index); err != nil {
		return fmt.Errorf("%w: committed, but not applied here: %w", consensus.ErrUnknownOutcome, err)
	}
	return nil
}

// withOptions returns the decision for a pin with exactly these options. With opts.PinUpdate, other
// options come from the pin of that CID.
func (p *Pinset) withOptions(ctx context.Context, c clusterapi.Cid,
	opts clusterapi.PinOptions) decision {
	return func(old clusterapi.Pin) (clusterapi.Pin, error) {
		pin := clusterapi.PinWithOpts(c, opts)
		if !opts.PinUpdate.Defined() || opts.PinUpdate.Equals(c) && !old.Defined() {
			return pin, nil
		}
		source, err := p.currentEntry(ctx, opts.PinUpdate)
		if err != nil {
			return pin, err
		}
		if !authz.OwnerOf(ctx).Sees(source) {
			return pin, state.ErrNotFound
		}
		from, err := p.inheritedPin(ctx, source)
		if err != nil {
			return pin, err
		}
		if from.Type != clusterapi.DataType {
			return pin, badPin("a pin of type %s cannot be updated", from.Type)
		}
		return pinmerge.Update(from, pin, p.o.Now()), nil
	}
}

// inheritedPin returns the options that a pin update takes over from the old entry. They include
// the number of copies that the owner requested, and the old holders, which have most of the
// blocks.
func (p *Pinset) inheritedPin(ctx context.Context, from pinset.Entry) (clusterapi.Pin, error) {
	pin := p.visiblePin(ctx, from)
	source := from.WithoutExpired(p.o.Now()).ClaimOf(authz.OwnerOf(ctx).Name)
	if !source.Pin.Defined() && len(from.Claims) == 1 {
		source = from.Claims[0]
	}
	requested, err := p.Allocator.requestedPin(ctx, source)
	if err != nil {
		return clusterapi.Pin{}, err
	}
	if requested.Defined() {
		replication.CopiesOf(requested.PinOptions).SetIn(&pin.PinOptions)
	}
	return pin, nil
}

// commitEach commits independent operations. Removing something absent is not an error.
func (p *Pinset) commitEach(ctx context.Context, ops []pinset.Op) error {
	done, err := p.o.Consensus.Commit(ctx, consensus.CommitOptions{}, ops...)
	if err != nil {
		return fmt.Errorf("commit %d changes: %w", len(ops), err)
	}
	for _, err := range done.Errs {
		if err != nil && !errors.Is(err, state.ErrNotFound) {
			return fmt.Errorf("commit %d changes: %w", len(ops), err)
		}
	}
	return nil
}
