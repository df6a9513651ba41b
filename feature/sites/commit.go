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
	edit func(context.Context, *wire.Name) error
}

// step is one attempt to commit a change.
type step struct {
	change
	before name
	after  wire.Name
	ops    []pinset.Op
	signed []byte // the IPNS record that the step has made
}

func (s *step) add(ops ...pinset.Op) { s.ops = append(s.ops, ops...) }

// commit makes a change in one log entry, and returns the name afterwards.
func (p *Sites) commit(ctx context.Context, c change) (wire.Name, error) {
	owner, err := p.ownerAfter(ctx, c)
	if err != nil {
		return wire.Name{}, err
	}
	var s step
	var tried bool
	decide := func(ctx context.Context) (_ []records.Use, _ []pinset.Op, err error) {
		if tried && c.record != nil { // only the caller can make a newer record
			return nil, nil, consensus.ErrConflict
		}
		if s, err = p.attempt(ctx, c, owner.Name); err != nil {
			return nil, nil, err
		}
		for _, part := range []func(context.Context, *step) error{
			p.moveAddresses, p.storeKey, p.store, p.updateRecord, p.deny, p.logChange,
		} {
			if err := part(ctx, &s); err != nil {
				return nil, nil, err
			}
		}
		tried = true
		return s.uses(), s.ops, nil
	}
	claimant := consensus.ForName + c.of.key.Name.String()
	await, err := p.o.Pins.CommitUses(consensus.WithPayer(ctx, owner), claimant, c.gained, decide)
	if err != nil {
		return wire.Name{}, err
	}
	if s.signed != nil {
		p.o.Names.Announce(c.of.key.Private, s.signed)
	}
	if c.gained == nil {
		return s.after, nil
	}
	return s.after, await(ctx)
}

// ownerAfter returns the account that owns a name after a change, and pays for its versions.
func (p *Sites) ownerAfter(ctx context.Context, c change) (consensus.Owner, error) {
	switch who, named := consensus.OwnerOf(ctx), cmp.Or(c.request.Account, c.account); named {
	case who.Name:
		return who, nil
	case "":
		return consensus.Owner{}, nil
	default:
		owner, err := p.o.Account(consensus.WithStale(ctx), p.o.State, named)
		removed := httperr.Status(err) == http.StatusBadRequest
		if removed && c.request.Account == "" {
			return consensus.Owner{Name: named}, nil
		}
		return owner, err
	}
}

// attempt applies a change to the name as it is now.
func (p *Sites) attempt(ctx context.Context, c change, owner string) (s step, err error) {
	s.change = c
	if s.before, err = p.load(ctx, c.of.key); err != nil {
		return s, err
	}
	switch {
	case c.record != nil: // its own conditions decide
	case c.of.exists() && !s.before.exists():
		return s, notFound(c.of.Label)
	case !c.newKey && s.before.Account != c.of.Account:
		return s, conflict("%s has just been handed over; try again", c.of.Label)
	case consensus.OwnerOf(ctx).Publishes != "" && s.before.Gone != nil:
		return s, forbidden("%s was taken down; its owner can bring it back", c.of.Label)
	}
	s.after = clone(s.before.Name)
	s.after.Account = owner
	if err := c.edit(ctx, &s.after); err != nil {
		return s, err
	}
	if len(s.after.Former) > maxFormer {
		return s, conflict("%s has %d earlier labels, which is the limit; choose one of them",
			c.of.Label, maxFormer)
	}
	trim(&s.after, p.now())
	return s, nil
}

// storeKey stores a new key, and a new owner.
func (p *Sites) storeKey(ctx context.Context, s *step) error {
	key := s.of.key
	if !s.newKey {
		if s.request.Account == "" {
			return nil
		}
		ops, err := p.o.Keys.HandOver(ctx, key, s.before.Account, s.after.Account)
		if err != nil {
			return err
		}
		s.add(ops...)
		return nil
	}
	s.add(p.o.Keys.SetOwner(key.Name, s.after.Account))
	if other, err := p.o.Keys.ByName(ctx, key.Called); err != nil || other.Private != nil {
		return cmp.Or(err, conflict("somebody else has just created %s; look at it, then "+
			"publish again", key.Called))
	}
	s.add(p.o.Keys.Add(key))
	return nil
}

// store stores or deletes the name itself. Its revision orders concurrent changes.
func (p *Sites) store(_ context.Context, s *step) error {
	next := s.before.stored
	if len(s.after.Versions) == 0 {
		if next.Revision != 0 {
			s.add(p.names.Delete(next))
		}
		return nil
	}
	for {
		next.Value = s.after
		next.Value.IPNS, next.Value.Account = "", "" // they are those of the key
		op, last := p.names.Set(next), len(s.after.Versions)-1
		if len(op.Value.Data) <= pinset.MaxValueBytes || last == 0 ||
			s.after.Versions[last] == s.after.Current() {
			s.add(op)
			return nil
		}
		s.after.Versions = s.after.Versions[:last] // very long paths or file names
	}
}

// updateRecord makes the IPNS record follow the current version.
func (p *Sites) updateRecord(ctx context.Context, s *step) error {
	is := target(s.after)
	switch {
	case s.record != nil, is == target(s.before.Name):
		s.add(s.record...)
		return nil
	case s.of.key.Private == nil && is == emptyFolder:
		return nil
	case s.of.key.Private == nil:
		return conflict("the key of %s is missing; import it, or remove the name", s.of.Label)
	}
	to, err := path.NewPath(is)
	if err != nil {
		return fmt.Errorf("read a version of %s: %w", s.of.Label, err)
	}
	op, err := p.o.Names.Next(ctx, s.of.key, to)
	s.signed = op.Value.Data
	s.add(op)
	return err
}

// unchanged reports whether the step leaves the name as it is.
func (s *step) unchanged() bool { return reflect.DeepEqual(s.before.Name, s.after) }

// uses returns the changes of the claims on the versions.
func (s *step) uses() (uses []records.Use) {
	had, has := contentOf(s.before.stored.Value), contentOf(s.after)
	anew := s.before.Account != s.after.Account || s.before.Label != s.after.Label
	for c := range has {
		uploaded := s.request.Uploaded && slices.Contains(s.gained, c)
		if !had[c] || anew || uploaded {
			uses = append(uses, records.Use{Cid: c, Name: s.after.Label, Relabel: had[c],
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
func contentOf(n wire.Name) map[api.Cid]bool {
	all := make(map[api.Cid]bool)
	for _, v := range n.Versions {
		if c, err := api.DecodeCid(v.Cid); err == nil && !n.Plain {
			all[c] = true
		}
	}
	return all
}

// moveAddresses updates the address table so that exactly the name's addresses point to it.
func (p *Sites) moveAddresses(ctx context.Context, s *step) error {
	had, has := addressesOf(s.before.stored.Value), addressesOf(s.after)
	for _, address := range slices.Concat(had, has) {
		at, err := p.addresses.Get(ctx, address)
		if err != nil {
			return err
		}
		switch {
		case !slices.Contains(has, address) && at.Value.Name == s.after.IPNS:
			s.add(p.addresses.Delete(at))
		case slices.Contains(had, address), at.Value.Name == s.after.IPNS:
		case at.Revision != 0:
			return taken(address)
		default:
			if err := p.checkFree(ctx, s, address); err != nil {
				return err
			}
			at.Value = ipns.Address{Name: s.after.IPNS}
			s.add(p.addresses.Set(at))
		}
	}
	return nil
}

// checkFree refuses a new address that another account uses without a record: as the name of a key,
// or as a domain's www counterpart.
func (p *Sites) checkFree(ctx context.Context, s *step, address string) error {
	used := address
	if slices.Contains(s.after.Hosts, address) {
		used = domains.WWWCounterpart(address)
	}
	other, err := p.find(consensus.WithOwner(ctx, consensus.Owner{}), used)
	if err == nil && other.IPNS != "" && other.IPNS != s.after.IPNS &&
		(!other.may(ctx, consensus.Change) || used == address && other.exists()) {
		return taken(address)
	}
	return err
}

// addressesOf returns the labels and host names that lead to a name.
func addressesOf(n wire.Name) []string {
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
