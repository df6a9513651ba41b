package sites

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"reflect"
	"slices"

	"github.com/ipfs-cluster/ipfs-cluster/state"
	"github.com/ipfs/boxo/path"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/peer/pins"
	"github.com/underlay/underlay/peer/pins/replication"
	"github.com/underlay/underlay/peer/shared/keys"
)

// change describes a requested change of a published name, which commit then attempts.
type change struct {
	ChangeOptions
	target      name   // the name as it was when the caller's rights were checked
	account     string // the owner, unless the request hands the name over
	request     api.NameRequest
	newKey      bool              // the key is not stored yet
	newContent  []pins.NewContent // content to fetch first
	record      []pinset.Op       // operations that store the caller's own IPNS record
	maintenance bool              // see consensus.CommitOptions
	// edit changes the name, and removes it by leaving no version. It runs again after a conflict.
	edit func(context.Context, *keys.Site) error
}

// attempt is one attempt to commit a change, with the name before and after it, and the log
// operations.
type attempt struct {
	change
	before        name
	after         keys.Site
	ops           []pinset.Op
	signedRecord  []byte             // the IPNS record that the attempt has made
	copies        replication.Copies // the name's own number of copies after the attempt
	copiesChanged bool               // the attempt changes the number of copies
}

func (a *attempt) add(ops ...pinset.Op) { a.ops = append(a.ops, ops...) }

// commit makes a change in one log entry, and returns the name afterwards.
func (s *Sites) commit(ctx context.Context, c change) (keys.Site, error) {
	owner, err := s.ownerAfter(ctx, c)
	if err != nil {
		return keys.Site{}, err
	}
	var st *attempt // the last attempt
	decide := func(ctx context.Context) ([]records.Use, []pinset.Op, error) {
		if st != nil {
			if err := s.checkRevisions(ctx, c.record); err != nil {
				return nil, nil, err
			}
		}
		next, err := s.prepare(ctx, c, owner.Name)
		if err != nil {
			return nil, nil, err
		}
		st = next
		return st.uses(), st.ops, nil
	}
	claimant := authz.ForName + c.target.key.Name.String()
	options := consensus.CommitOptions{Payer: &owner, Maintenance: c.maintenance}
	await, err := s.o.Pins.CommitUses(ctx, options, claimant, c.newContent, decide)
	if err != nil {
		return keys.Site{}, err
	}
	if st.signedRecord != nil {
		s.o.IPNS.Announce(c.target.key.Name, st.signedRecord)
	}
	if c.newContent == nil {
		return st.after, nil
	}
	return st.after, await(ctx)
}

// checkRevisions returns consensus.ErrConflict if an operation of the caller's own IPNS record is
// outdated. Only the caller can make a newer record.
func (s *Sites) checkRevisions(ctx context.Context, record []pinset.Op) error {
	for _, op := range record {
		now, err := s.o.State.Value(ctx, op.Value.Key)
		if err != nil && !errors.Is(err, state.ErrNotFound) {
			return err
		}
		if op.ConflictsWith(now.Revision) {
			return consensus.ErrConflict
		}
	}
	return nil
}

// ownerAfter returns the account that owns a name after a change, and pays for its versions.
func (s *Sites) ownerAfter(ctx context.Context, c change) (authz.Owner, error) {
	who := authz.OwnerOf(ctx)
	account := cmp.Or(c.request.Account, c.account)
	switch account {
	case who.Name:
		return who, nil
	case "":
		return authz.Owner{}, nil
	}
	owner, err := s.o.Account(consensus.WithStale(ctx), s.o.State, account)
	removed := httperr.Status(err) == http.StatusBadRequest
	if removed && c.request.Account == "" {
		return authz.Owner{Name: account}, nil
	}
	return owner, err
}

// prepare applies a change to the name as it is now, and collects the operations that commit it.
func (s *Sites) prepare(ctx context.Context, c change, owner string) (*attempt, error) {
	before, err := s.load(ctx, c.target.key)
	if err != nil {
		return nil, err
	}
	if err := c.checkStillAllowed(ctx, before); err != nil {
		return nil, err
	}
	a := &attempt{change: c, before: before, after: clone(before.Site)}
	a.after.Account = owner
	// The hand-over of an account changes only the owner of the key, and not the name's record.
	a.add(s.o.Keys.RequireOwner(before.owner))
	if err := c.edit(ctx, &a.after); err != nil {
		return nil, err
	}
	if len(a.after.Former) > maxFormer {
		return nil, conflict("%s has %d earlier labels, which is the limit; choose one of them",
			c.target.Label, maxFormer)
	}
	trim(&a.after, s.now())
	if err := s.trimToFit(&a.after); err != nil {
		return nil, err
	}
	for _, part := range []func(context.Context, *attempt) error{
		s.updateAddresses, s.storeKey, s.store, s.storeCopies, s.updateRecord, s.deny, s.logChange,
		s.addExtraOps,
	} {
		if err := part(ctx, a); err != nil {
			return nil, err
		}
	}
	return a, nil
}

// checkStillAllowed refuses a change that the name, as it is now, no longer allows.
func (c change) checkStillAllowed(ctx context.Context, now name) error {
	switch {
	case c.record != nil && now.Account != c.target.Account:
		return consensus.ErrConflict // the caller checks its rights again
	case c.record != nil: // the record's operations have their own conditions
	case c.onlyIfUp && (now.Gone != nil || !now.exists()):
		return ErrNotUp
	case c.target.exists() && !now.exists():
		return notFound(c.target.Label)
	case !c.newKey && now.Account != c.target.Account:
		return conflict("%s has just been handed over; try again", c.target.Label)
	case authz.OwnerOf(ctx).Publishes != "" && now.Gone != nil:
		return forbidden("%s was taken down; its owner can bring it back", c.target.Label)
	}
	return nil
}

// trimToFit drops the oldest versions of a name until its record fits in one replicated value. Only
// very long paths or file names make a record too large.
func (s *Sites) trimToFit(n *keys.Site) error {
	for last := len(n.Versions) - 1; last > 0 && n.Versions[last] != n.Current(); last-- {
		data, err := s.published.Codec.Encode(*n)
		if err != nil {
			return fmt.Errorf("encode the name %s: %w", n.Label, err)
		}
		if len(data) <= pinset.MaxValueBytes {
			break
		}
		n.Versions = n.Versions[:last]
	}
	return nil
}

// storeKey adds the operations that store a name's new IPNS key, or the key's new owner.
func (s *Sites) storeKey(ctx context.Context, a *attempt) error {
	key := a.target.key
	switch {
	case a.newKey:
		other, err := s.o.Keys.ByName(ctx, key.KeyName)
		if err != nil {
			return err
		}
		if other.Private != nil {
			return conflict("somebody else has just created %s; look at it, then publish again",
				key.KeyName)
		}
		a.add(s.o.Keys.SetOwner(key.Name, a.after.Account), s.o.Keys.Add(key))
	case a.request.Account != "":
		ops, err := s.o.Keys.HandOver(ctx, key, a.before.Account, a.after.Account)
		if err != nil {
			return err
		}
		a.add(ops...)
	}
	return nil
}

// store adds the operation that stores or deletes the name's record. The record's revision orders
// concurrent changes.
func (s *Sites) store(_ context.Context, a *attempt) error {
	record := a.before.stored
	switch {
	case len(a.after.Versions) > 0:
		record.Value = a.after
		a.add(s.published.Set(record))
	case record.Revision != 0:
		a.add(s.published.Delete(record))
	}
	return nil
}

// updateRecord adds the operations that point the name's IPNS record at its current version.
func (s *Sites) updateRecord(ctx context.Context, a *attempt) error {
	is := a.after.Target()
	switch {
	case a.record != nil, is == a.before.Target():
		a.add(a.record...)
		return nil
	case a.target.key.Private == nil && is == keys.EmptyFolder:
		return nil
	case a.target.key.Private == nil:
		return conflict("the key of %s is missing; import it, or remove the name", a.target.Label)
	}
	to, err := path.NewPath(is)
	if err != nil {
		return fmt.Errorf("read a version of %s: %w", a.target.Label, err)
	}
	op, err := s.o.IPNS.PublishOp(ctx, a.target.key, to)
	if err != nil {
		return err
	}
	a.signedRecord = op.Value.Data
	a.add(op)
	return nil
}

// unchanged reports whether the attempt leaves the name as it is.
func (a *attempt) unchanged() bool {
	return !a.copiesChanged && reflect.DeepEqual(a.before.Site, a.after)
}

// uses returns the changes to the claims that keep the name's versions pinned.
func (a *attempt) uses() (uses []records.Use) {
	had, has := contentOf(a.before.stored.Value), contentOf(a.after)
	anew := a.before.Account != a.after.Account || a.before.Label != a.after.Label
	for c := range has {
		uploaded := a.request.Uploaded &&
			slices.ContainsFunc(a.newContent, func(g pins.NewContent) bool { return g.Cid == c })
		if !had[c] || anew || uploaded {
			uses = append(uses, records.Use{Cid: c, Name: a.after.Label, Relabel: had[c],
				Uploaded: uploaded, Previous: a.before.currentCID()})
		}
	}
	for c := range had {
		if !has[c] {
			uses = append(uses, records.Use{Cid: c, Release: true})
		}
	}
	return uses
}
