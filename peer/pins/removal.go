package pins

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs-cluster/ipfs-cluster/state"
	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/internal/request"
)

// Keys of removals among the replicated values. The title record of a removal is under
// removedSpace+ID, and each pin under removedSpace+ID/CID/REVISION, so that the removal can be
// undone. IDs sort latest first.
const (
	removedSpace = "removed/"
	// undoPeriod is how long a removal can be undone.
	undoPeriod = 7 * 24 * time.Hour
	// maxConcurrentUndos is the number of pins that UndoRemoval restores concurrently.
	maxConcurrentUndos = 64
	// maxSweptValues bounds the records of expired removals that BeginRemoval deletes.
	maxSweptValues = 1000
	// maxCountedPins bounds the pins that Removals reads per removal. For a larger removal it reports
	// the number of pins that was passed to BeginRemoval.
	maxCountedPins = 200
)

// Removal is a set of pins that were removed together. It can be undone.
type Removal struct {
	ID    string    `json:"-"`
	Title string    `json:"title"`
	At    time.Time `json:"at"`
	Pins  int       `json:"pins"`
}

// removedPin is the record of the claims that a removal has taken from one pin.
type removedPin struct {
	Cid    clusterapi.Cid `json:"cid"`
	Claims []pinset.Claim `json:"claims"`
}

// removalID returns the ID prefix of removals made at the given time.
func removalID(at time.Time) string { return fmt.Sprintf("%012x", 1<<48-at.UnixMilli()) }

// BeginRemoval records a new removal, and returns its ID for Remove. It sets the removal's time,
// and deletes removals that can no longer be undone.
func (p *Pinset) BeginRemoval(ctx context.Context, r Removal) (id string, err error) {
	now := p.o.Now()
	id, r.At = removalID(now)+strings.ToLower(rand.Text()[:6]), now.UTC()
	data, err := json.Marshal(r)
	if err != nil {
		return "", fmt.Errorf("begin removal: %w", err)
	}
	values := p.o.Consensus
	old, err := values.ValuesBetween(ctx, removedSpace+removalID(now.Add(-undoPeriod)),
		removedSpace+EndOfKeys, maxSweptValues)
	if err != nil {
		return "", err
	}
	ops := []pinset.Op{pinset.SetValueOp(removedSpace+id, data)}
	for _, v := range old {
		ops = append(ops, pinset.DelValueOp(v.Key))
	}
	return id, p.commitEach(ctx, ops)
}

// Remove is like Unpin, but fails with consensus.ErrConflict unless the pin has the given revision;
// 0 means any. It records the pin in the removal with the given ID, for an undo. Sharded content is
// not recorded.
func (p *Pinset) Remove(ctx context.Context, id string, c clusterapi.Cid, revision uint64) error {
	for {
		entry, err := p.currentEntry(ctx, c)
		if err != nil {
			return err
		}
		if revision != 0 && entry.Revision != revision {
			return fmt.Errorf("pin of %s: %w", c, consensus.ErrConflict)
		}
		rest, err := p.unpinAndTrim(ctx, entry)
		if err != nil {
			return err
		}
		if entry.Pin.Type != clusterapi.DataType {
			return p.unpinSharded(ctx, entry.Pin)
		}
		ops := []pinset.Op{rest.Op()}
		data, err := json.Marshal(removedPin{c, removedClaims(entry, rest)})
		if err != nil {
			return fmt.Errorf("remember pin of %s: %w", c, err)
		}
		// A pin with oversized metadata is not recorded, so its removal cannot be undone.
		if len(data) <= pinset.MaxValueBytes {
			key := fmt.Sprintf("%s%s/%s/%d", removedSpace, id, c, entry.Revision)
			ops = append(ops, pinset.SetValueOp(key, data))
		}
		if err = records.Commit(ctx, p.o.Consensus, ops...); err == nil {
			return nil
		}
		if revision != 0 || !errors.Is(err, consensus.ErrConflict) {
			return fmt.Errorf("commit unpin of %s: %w", c, err)
		}
	}
}

// removedClaims lists the claims of the first entry that are missing from the second.
func removedClaims(entry, rest pinset.Entry) (gone []pinset.Claim) {
	for _, claim := range entry.Claims {
		if !rest.PinOf(claim.Owner).Defined() {
			gone = append(gone, claim)
		}
	}
	return gone
}

// Removals lists the latest removals that have removed pins, and that the owner of ctx can undo.
func (p *Pinset) Removals(ctx context.Context, limit int) (latest []Removal, err error) {
	if err := authz.CheckOwner(ctx); err != nil {
		return nil, err
	}
	for from := removedSpace; len(latest) < limit; {
		found, err := p.o.Consensus.ValuesBetween(ctx, from, removedSpace+EndOfKeys, 1)
		if err != nil || len(found) == 0 {
			return latest, err
		}
		id, _, isPin := strings.Cut(strings.TrimPrefix(found[0].Key, removedSpace), "/")
		from = removedSpace + id + "0" // skips all keys under ID+"/", as "0" sorts after "/"
		if isPin {
			continue // pin records without a title record belong to a removal that is being deleted
		}
		values, err := p.o.Consensus.ValuesBetween(ctx, removedSpace+id+"/", from, maxCountedPins)
		if err != nil {
			return latest, err
		}
		gone, err := restorable(ctx, values)
		if err != nil || len(gone) == 0 {
			continue
		}
		r := Removal{ID: id}
		if err := json.Unmarshal(found[0].Data, &r); err != nil {
			return latest, fmt.Errorf("read removal %s: %w", id, err)
		}
		if len(gone) < maxCountedPins {
			r.Pins = countPins(gone)
		}
		latest = append(latest, r)
	}
	return latest, nil
}

// restorable decodes the pins of a removal. It fails unless the owner of ctx may restore them all.
func restorable(ctx context.Context, values []pinset.Value) ([]removedPin, error) {
	who, gone := authz.OwnerOf(ctx), make([]removedPin, len(values))
	for i, value := range values {
		if err := json.Unmarshal(value.Data, &gone[i]); err != nil {
			return nil, fmt.Errorf("read removed pin %s: %w", value.Key, err)
		}
		for _, claim := range gone[i].Claims {
			if !who.May(authz.Change, authz.KindClaim, authz.AccountOf(claim)) {
				return nil, notOwnerError(gone[i].Cid)
			}
		}
	}
	return gone, nil
}

// countPins counts the distinct CIDs of a removal, which may have several records for one CID.
func countPins(gone []removedPin) int {
	seen := make(map[clusterapi.Cid]bool)
	for _, pin := range gone {
		seen[pin.Cid] = true
	}
	return len(seen)
}

// UndoRemoval pins the content of a removal again with all options, and returns the removal. It
// keeps pins that have been re-created since. Owners can undo only the removal of claims that they
// may change. Restored claims of other owners no longer count toward a quota.
func (p *Pinset) UndoRemoval(ctx context.Context, id string) (r Removal, err error) {
	if err := authz.CheckOwner(ctx); err != nil {
		return r, err
	}
	if id == "" || strings.Contains(id, "/") {
		return r, badPin("%q is not the ID of a removal", id)
	}
	key := removedSpace + id
	// The first value is the removal's title record, and the others are its pins.
	values, err := p.o.Consensus.Values(ctx, key)
	if err != nil {
		return r, err
	}
	if len(values) < 2 || values[0].Key != key {
		return r, fmt.Errorf("removal %s: %w", id, state.ErrNotFound)
	}
	if err := json.Unmarshal(values[0].Data, &r); err != nil {
		return r, fmt.Errorf("read removal %s: %w", id, err)
	}
	values = values[1:]
	gone, err := restorable(ctx, values)
	if err != nil {
		return r, err
	}
	g, gctx := errgroup.WithContext(ctx)
	g.SetLimit(maxConcurrentUndos)
	for i, pin := range gone {
		g.Go(func() error {
			return request.Run(gctx, func() error { return p.restorePin(gctx, pin, values[i].Key) })
		})
	}
	if err := g.Wait(); err != nil {
		return r, err
	}
	r.ID, r.Pins = id, countPins(gone)
	return r, p.commitEach(ctx, []pinset.Op{pinset.DelValueOp(key)})
}

// restorePin restores one pin of a removal, and deletes the removal's record of that pin.
func (p *Pinset) restorePin(ctx context.Context, gone removedPin, key string) error {
	for _, claim := range gone.Claims {
		if err := p.restoreClaim(ctx, gone.Cid, claim); err != nil {
			return err
		}
	}
	return p.commitEach(ctx, []pinset.Op{pinset.DelValueOp(key)})
}

// restoreClaim restores a claim, unless its owner has made a new one or it would have expired.
func (p *Pinset) restoreClaim(ctx context.Context, c clusterapi.Cid, claim pinset.Claim) error {
	if claim.Pin.ExpiredAt(p.o.Now()) {
		return nil
	}
	if who := authz.OwnerOf(ctx); authz.AccountOf(claim) == who.Name {
		claim.Account = who.ClaimOf(claim.Owner).Account
	} else { // another account's claim must not count against the caller's quota
		ctx = authz.WithOwner(ctx, authz.Owner{Name: claim.Owner})
	}
	_, err := p.updateEntry(ctx, Write{}, "pin", c, func(e pinset.Entry) (pinset.Entry, error) {
		if e.PinOf(claim.Owner).Defined() {
			return e, ErrPinned
		}
		requested, err := p.Allocator.requestedPin(ctx, claim)
		if err != nil {
			return e, err
		}
		return p.Allocator.Claim(ctx, Write{}, e, claim, clusterapi.PinWithOpts(c, requested.PinOptions))
	})
	if errors.Is(err, ErrPinned) {
		return nil
	}
	return err
}
