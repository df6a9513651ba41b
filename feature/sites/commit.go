package sites

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"reflect"
	"slices"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/path"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/feature/sites/domains"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/peer/shared/ipns"
	"github.com/underlay/underlay/peer/shared/keys"
)

// change is one change of a name.
type change struct {
	of      name   // as it was when the caller's rights were checked
	account string // the owner, unless the request hands the name over
	request wire.NameRequest
	newKey  bool        // the key is not stored yet
	gained  []api.Cid   // content to fetch first
	record  []pinset.Op // operations that store the caller's own IPNS record
	// edit changes the name, and removes it by leaving no version. It runs again after a conflict.
	edit func(context.Context, *keys.Site) error
}

// step is one attempt to commit a change.
type step struct {
	change
	before name
	after  keys.Site
	ops    []pinset.Op
	signed []byte // the IPNS record that the step has made
}

func (st *step) add(ops ...pinset.Op) { st.ops = append(st.ops, ops...) }

// commit makes a change in one log entry, and returns the name afterwards.
func (s *Sites) commit(ctx context.Context, c change) (keys.Site, error) {
	owner, err := s.ownerAfter(ctx, c)
	if err != nil {
		return keys.Site{}, err
	}
	var st step
	var tried bool
	decide := func(ctx context.Context) (_ []records.Use, _ []pinset.Op, err error) {
		if tried && c.record != nil { // only the caller can make a newer record
			return nil, nil, consensus.ErrConflict
		}
		if st, err = s.attempt(ctx, c, owner.Name); err != nil {
			return nil, nil, err
		}
		for _, part := range []func(context.Context, *step) error{
			s.moveAddresses, s.storeKey, s.store, s.updateRecord, s.deny, s.logChange,
		} {
			if err := part(ctx, &st); err != nil {
				return nil, nil, err
			}
		}
		tried = true
		return st.uses(), st.ops, nil
	}
	claimant := consensus.ForName + c.of.key.Name.String()
	await, err := s.o.Pins.CommitUses(consensus.WithPayer(ctx, owner), claimant, c.gained, decide)
	if err != nil {
		return keys.Site{}, err
	}
	if st.signed != nil {
		s.o.IPNS.Announce(c.of.key.Private, st.signed)
	}
	if c.gained == nil {
		return st.after, nil
	}
	return st.after, await(ctx)
}

// ownerAfter returns the account that owns a name after a change, and pays for its versions.
func (s *Sites) ownerAfter(ctx context.Context, c change) (consensus.Owner, error) {
	switch who, named := consensus.OwnerOf(ctx), cmp.Or(c.request.Account, c.account); named {
	case who.Name:
		return who, nil
	case "":
		return consensus.Owner{}, nil
	default:
		owner, err := s.o.Account(consensus.WithStale(ctx), s.o.State, named)
		removed := httperr.Status(err) == http.StatusBadRequest
		if removed && c.request.Account == "" {
			return consensus.Owner{Name: named}, nil
		}
		return owner, err
	}
}

// attempt applies a change to the name as it is now.
func (s *Sites) attempt(ctx context.Context, c change, owner string) (st step, err error) {
	st.change = c
	if st.before, err = s.load(ctx, c.of.key); err != nil {
		return st, err
	}
	switch {
	case c.record != nil: // its own conditions decide
	case c.of.exists() && !st.before.exists():
		return st, notFound(c.of.Label)
	case !c.newKey && st.before.Account != c.of.Account:
		return st, conflict("%s has just been handed over; try again", c.of.Label)
	case consensus.OwnerOf(ctx).Publishes != "" && st.before.Gone != nil:
		return st, forbidden("%s was taken down; its owner can bring it back", c.of.Label)
	}
	st.after = clone(st.before.Site)
	st.after.Account = owner
	if err := c.edit(ctx, &st.after); err != nil {
		return st, err
	}
	if len(st.after.Former) > maxFormer {
		return st, conflict("%s has %d earlier labels, which is the limit; choose one of them",
			c.of.Label, maxFormer)
	}
	trim(&st.after, s.now())
	return st, nil
}

// storeKey stores a new key, and a new owner.
func (s *Sites) storeKey(ctx context.Context, st *step) error {
	key := st.of.key
	if !st.newKey {
		if st.request.Account == "" {
			return nil
		}
		ops, err := s.o.Keys.HandOver(ctx, key, st.before.Account, st.after.Account)
		if err != nil {
			return err
		}
		st.add(ops...)
		return nil
	}
	st.add(s.o.Keys.SetOwner(key.Name, st.after.Account))
	if other, err := s.o.Keys.ByName(ctx, key.Called); err != nil || other.Private != nil {
		return cmp.Or(err, conflict("somebody else has just created %s; look at it, then "+
			"publish again", key.Called))
	}
	st.add(s.o.Keys.Add(key))
	return nil
}

// store stores or deletes the name itself. Its revision orders concurrent changes.
func (s *Sites) store(_ context.Context, st *step) error {
	next := st.before.stored
	if len(st.after.Versions) == 0 {
		if next.Revision != 0 {
			st.add(s.published.Delete(next))
		}
		return nil
	}
	for {
		next.Value = st.after
		op, last := s.published.Set(next), len(st.after.Versions)-1
		if len(op.Value.Data) <= pinset.MaxValueBytes || last == 0 ||
			st.after.Versions[last] == st.after.Current() {
			st.add(op)
			return nil
		}
		st.after.Versions = st.after.Versions[:last] // very long paths or file names
	}
}

// updateRecord makes the IPNS record follow the current version.
func (s *Sites) updateRecord(ctx context.Context, st *step) error {
	is := target(st.after)
	switch {
	case st.record != nil, is == target(st.before.Site):
		st.add(st.record...)
		return nil
	case st.of.key.Private == nil && is == emptyFolder:
		return nil
	case st.of.key.Private == nil:
		return conflict("the key of %s is missing; import it, or remove the name", st.of.Label)
	}
	to, err := path.NewPath(is)
	if err != nil {
		return fmt.Errorf("read a version of %s: %w", st.of.Label, err)
	}
	op, err := s.o.IPNS.Next(ctx, st.of.key, to)
	st.signed = op.Value.Data
	st.add(op)
	return err
}

// unchanged reports whether the step leaves the name as it is.
func (st *step) unchanged() bool { return reflect.DeepEqual(st.before.Site, st.after) }

// uses returns the changes of the claims on the versions.
func (st *step) uses() (uses []records.Use) {
	had, has := contentOf(st.before.stored.Value), contentOf(st.after)
	anew := st.before.Account != st.after.Account || st.before.Label != st.after.Label
	for c := range has {
		uploaded := st.request.Uploaded && slices.Contains(st.gained, c)
		if !had[c] || anew || uploaded {
			uses = append(uses, records.Use{Cid: c, Name: st.after.Label, Relabel: had[c],
				Uploaded: uploaded})
		}
	}
	for c := range had {
		if !has[c] {
			uses = append(uses, records.Use{Cid: c, Release: true})
		}
	}
	return uses
}

// contentOf returns the content that a name pins.
func contentOf(n keys.Site) map[api.Cid]bool {
	all := make(map[api.Cid]bool)
	for _, v := range n.Versions {
		if c, err := api.DecodeCid(v.Cid); err == nil && !n.Plain {
			all[c] = true
		}
	}
	return all
}

// moveAddresses updates the address table so that exactly the name's addresses point to it.
func (s *Sites) moveAddresses(ctx context.Context, st *step) error {
	had, has := addressesOf(st.before.stored.Value), addressesOf(st.after)
	for _, address := range slices.Concat(had, has) {
		at, err := s.addresses.Get(ctx, address)
		if err != nil {
			return err
		}
		switch {
		case !slices.Contains(has, address) && at.Value.Name == st.after.IPNS:
			st.add(s.addresses.Delete(at))
		case slices.Contains(had, address), at.Value.Name == st.after.IPNS:
		case at.Revision != 0:
			return taken(address)
		default:
			if err := s.checkFree(ctx, st, address); err != nil {
				return err
			}
			at.Value = ipns.Address{Name: st.after.IPNS}
			st.add(s.addresses.Set(at))
		}
	}
	return nil
}

// checkFree refuses a new address that another account uses without a record: as the name of a key,
// or as a domain's www counterpart.
func (s *Sites) checkFree(ctx context.Context, st *step, address string) error {
	used := address
	if slices.Contains(st.after.Hosts, address) {
		used = domains.WWWCounterpart(address)
	}
	other, err := s.find(consensus.WithOwner(ctx, consensus.Owner{}), used)
	if err == nil && other.IPNS != "" && other.IPNS != st.after.IPNS &&
		(!other.may(ctx, consensus.Change) || used == address && other.exists()) {
		return taken(address)
	}
	return err
}

// addressesOf returns the labels and host names that lead to a name.
func addressesOf(n keys.Site) []string {
	if n.Plain || len(n.Versions) == 0 {
		return nil
	}
	all := slices.Concat(n.Hosts, n.Former, []string{n.Label})
	for _, v := range n.Versions {
		if v.Label != "" {
			all = append(all, v.Label)
		}
	}
	return unique(all)
}
