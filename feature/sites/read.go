package sites

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/ipns"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/peer/shared/keys"
)

// name is a published name with its key and records, read from this peer's state.
type name struct {
	// Site has no versions if nothing is published with the key.
	keys.Site
	// key.Private is nil if the key was removed.
	key keys.Key
	// stored omits versions published by members of a release before 0.3, which write only IPNS
	// records.
	stored records.Record[keys.Site]
	// owner is the record from which Account was read.
	owner records.Record[string]
}

func (n name) exists() bool { return len(n.Versions) > 0 }

// currentCID returns the content of the current version. It is undefined for a new name.
func (n name) currentCID() clusterapi.Cid {
	c, _ := clusterapi.DecodeCid(n.Current().Cid)
	return c
}

// allows reports whether the owner of ctx may see a name, or change it as its owner.
func (n name) allows(ctx context.Context, do authz.Permission) bool {
	who := authz.OwnerOf(ctx)
	if who.Publishes != "" {
		return who.Publishes == n.Label || slices.Contains(n.Former, who.Publishes)
	}
	return who.May(do, authz.KindKey, n.Account)
}

// List returns the names that the owner of ctx may see, by label.
func (s *Sites) List(ctx context.Context) (list []api.Name, err error) {
	if err := authz.CheckOwner(ctx); err != nil {
		return nil, fmt.Errorf("list names: %w", err)
	}
	if err := s.o.State.Barrier(ctx); err != nil {
		return nil, fmt.Errorf("list names: %w", err)
	}
	all, err := s.all(ctx)
	if err != nil {
		return nil, err
	}
	for _, n := range all {
		if !n.exists() || !n.allows(ctx, authz.See) {
			continue
		}
		public, err := s.withCopies(ctx, n.Site)
		if err != nil {
			return nil, err
		}
		list = append(list, public)
	}
	slices.SortFunc(list, func(a, b api.Name) int { return strings.Compare(a.Label, b.Label) })
	return list, nil
}

// all loads the names of all keys, and the names that have lost their key. It logs unreadable names
// and leaves them out, so callers must not conclude that a name is absent.
func (s *Sites) all(ctx context.Context) (all []name, err error) {
	known, err := s.o.Keys.All(ctx)
	if err != nil {
		return nil, err
	}
	stored, err := s.o.State.Values(consensus.WithStale(ctx), s.published.Prefix)
	if err != nil {
		return nil, fmt.Errorf("list names: %w", err)
	}
	for _, v := range stored {
		id, err := ipns.NameFromString(strings.TrimPrefix(v.Key, s.published.Prefix))
		if err == nil && known[id].Private == nil {
			known[id] = keys.Key{Name: id}
		}
	}
	for _, key := range known {
		n, err := s.load(ctx, key)
		switch {
		case ctx.Err() != nil:
			return nil, ctx.Err()
		case err != nil:
			s.o.Logger.Error("a published name is unreadable", "name", key.Name, "error", err)
		default:
			all = append(all, n)
		}
	}
	return all, nil
}

// Get returns the name at an address.
func (s *Sites) Get(ctx context.Context, address string) (api.Name, error) {
	n, err := s.find(ctx, address)
	if err != nil {
		return api.Name{}, err
	}
	if !n.exists() || !n.allows(ctx, authz.See) {
		return api.Name{}, notFound(address)
	}
	return s.withCopies(ctx, n.Site)
}

// CheckSelf is keys.Keys.CheckSelf for an IPNS name.
func (s *Sites) CheckSelf(ctx context.Context, id string) error {
	n, err := ipns.NameFromString(id)
	if err != nil {
		return err
	}
	return s.o.Keys.CheckSelf(ctx, keys.Key{Name: n})
}

// Domains checks the custom domains of a name, which takes a few seconds at most.
func (s *Sites) Domains(ctx context.Context, address string) ([]api.Domain, error) {
	n, err := s.Get(ctx, address)
	if err != nil {
		return nil, err
	}
	checked := make([]api.Domain, len(n.Hosts))
	var checks sync.WaitGroup
	for i, host := range n.Hosts {
		checks.Go(func() { checked[i] = s.o.Domains.Check(ctx, host, n.IPNS) })
	}
	checks.Wait()
	return checked, nil
}

// find returns the name at an address, or the one published with the key called address, including
// all acknowledged changes. If neither exists it returns the zero name.
func (s *Sites) find(ctx context.Context, address string) (name, error) {
	if err := authz.CheckOwner(ctx); err != nil {
		return name{}, fmt.Errorf("look up %s: %w", address, err)
	}
	at, err := s.addresses.Get(ctx, address)
	if err != nil {
		return name{}, fmt.Errorf("look up %s: %w", address, err)
	}
	if id, err := ipns.NameFromString(cmp.Or(at.Value.Name, address)); err == nil {
		return s.byID(ctx, id)
	}
	key, err := s.o.Keys.Find(ctx, address)
	if err != nil || key.Private == nil {
		return name{}, err
	}
	return s.load(ctx, key)
}

// byID loads a name by its IPNS name. Most keys are named after a label, which saves the search.
func (s *Sites) byID(ctx context.Context, id ipns.Name) (name, error) {
	stored, err := s.published.Get(consensus.WithStale(ctx), id.String())
	if err != nil {
		return name{}, err
	}
	for _, label := range append(stored.Value.Former, stored.Value.Label) {
		if key, err := s.o.Keys.Find(ctx, label); err == nil && key.Name == id {
			return s.load(ctx, key)
		}
	}
	key, err := s.o.Keys.ByID(ctx, id)
	if err != nil {
		return name{}, err
	}
	key.Name = id
	return s.load(ctx, key)
}

// load returns the name of a key, from this peer's applied state.
func (s *Sites) load(ctx context.Context, key keys.Key) (name, error) {
	ctx = consensus.WithStale(ctx)
	// Read the record first, so that it is newer than the name only if it was written on its own.
	leads, revision, err := s.o.IPNS.Target(ctx, key.Name)
	if err != nil {
		return name{}, err
	}
	stored, err := s.published.Get(ctx, key.Name.String())
	if err != nil {
		return name{}, err
	}
	owner, err := s.o.Keys.Owner(ctx, key.Name)
	if err != nil {
		return name{}, err
	}
	n := name{Site: clone(stored.Value), key: key, stored: stored, owner: owner}
	n.IPNS = stored.ID
	n.Account = owner.Value
	n.Plain = n.Plain || stored.Revision == 0
	if revision > stored.Revision && n.Gone == nil && leads.String() != n.Target() {
		addVersion(&n.Site, versionAt(leads))
	}
	if !n.Plain {
		return n, nil
	}
	if key.Private == nil {
		n.Versions = nil // as in kubo, the name ends with its key
	}
	n.Label, n.Title, err = s.plainLabel(ctx, key)
	if err != nil {
		return name{}, err
	}
	return n, nil
}

// plainLabel returns the label and title of a plain name. The label is the name of its key, if that
// is valid and free.
func (s *Sites) plainLabel(ctx context.Context, key keys.Key) (label, title string, err error) {
	called := key.LocalName(ctx)
	other, err := s.addresses.Get(ctx, called)
	if err != nil {
		return "", "", err
	}
	if other.Revision != 0 || checkLabel(called) != nil {
		return key.Name.String(), called, nil
	}
	return called, "", nil
}

func clone(n keys.Site) keys.Site {
	n.Versions = slices.Clone(n.Versions)
	n.Former = slices.Clone(n.Former)
	n.Editors = slices.Clone(n.Editors)
	return n
}
