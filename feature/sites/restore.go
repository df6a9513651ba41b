package sites

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	boxoipns "github.com/ipfs/boxo/ipns"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/feature/sites/domains"
	"github.com/underlay/underlay/peer/restore"
	"github.com/underlay/underlay/peer/shared/ipns"
	"github.com/underlay/underlay/peer/shared/keys"
	"github.com/underlay/underlay/proxy/fault"
)

// This file implements restore.RuleProvider. A name that was taken down stays down, even if the
// backup does not have it. Package ipns makes the IPNS records follow the restored names.

const (
	takedownsNote      = "names that were taken down"
	revokedEditorsNote = "removals of editors"
)

// restoreRun holds the state of one restore of published names from a backup.
type restoreRun struct {
	*Sites
	only string // the IPNS name of the only name to restore, if any
	// revertedNames has the IPNS names that the restore turns back as a whole, whatever is written
	// meanwhile: those with a key or a record before it, and those that lose an address.
	revertedNames map[string]bool
	// The names that were taken down, and are missing from the backup:
	retainedKeys    map[string]bool               // the state keys of their records
	reusedAddresses map[string]bool               // their addresses that other names get back
	takedowns       map[string]*keys.SiteTakedown // by label, if another name gets that back
}

// RestoreRules implements restore.RuleProvider.
func (s *Sites) RestoreRules(ctx context.Context,
	from restore.Source) (_ restore.Rules, err error) {
	r := &restoreRun{Sites: s, retainedKeys: make(map[string]bool),
		reusedAddresses: make(map[string]bool),
		takedowns:       make(map[string]*keys.SiteTakedown), revertedNames: make(map[string]bool)}
	rules := restore.Rules{Decide: r.decide,
		Spaces: []string{space.Name, space.Address, space.Key, space.Self, space.NameOwner}}
	switch {
	case from.Only.IsZero():
		rules.HeldOwners, err = r.findTakenDown(ctx, from)
	case from.Only.Name != "":
		rules.Part, err = r.selectName(ctx, from)
	}
	return rules, err
}

// Selection implements restore.PartProvider.
func (*Sites) Selection(only api.RestorePart) restore.Selection {
	s := restore.Selection{Parameter: "name"}
	if only.Name != "" {
		s.NotFound = fault.Errorf(http.StatusNotFound, "the backup has no published name %q; check the "+
			"label, or choose an earlier backup or --snapshot", only.Name)
	}
	return s
}

// findTakenDown finds the names that were taken down, and are missing from the backup. It returns
// the owners of the claims of those that stay.
func (r *restoreRun) findTakenDown(ctx context.Context,
	from restore.Source) (held []string, _ error) {
	all, err := r.published.Readable(ctx, func(records.UnreadableRecord) {}) // a restore repairs those
	if err != nil {
		return nil, fmt.Errorf("look for names that were taken down: %w", err)
	}
	known, err := r.o.Keys.Readable(ctx, func(error) {})
	if err != nil {
		return nil, err
	}
	for name := range known {
		r.revertedNames[name.String()] = true
	}
	down := make(map[string]keys.Site)
	for _, n := range all {
		r.revertedNames[n.ID] = true
		if n.Value.Gone != nil {
			down[n.ID] = n.Value
		}
	}
	if len(down) == 0 {
		return nil, nil
	}
	err = from.Values([]string{space.Address, space.Name}, func(key string, _ []byte) error {
		if address, ok := strings.CutPrefix(key, r.addresses.Prefix); ok {
			r.reusedAddresses[address] = true
		}
		delete(down, strings.TrimPrefix(key, r.published.Prefix))
		return nil
	})
	if err != nil {
		return nil, err
	}
	for id, n := range down {
		name, err := boxoipns.NameFromString(id)
		if err != nil || !n.Plain && r.reusedAddresses[n.Label] {
			r.takedowns[n.Label] = n.Gone
			continue
		}
		key := known[name]
		key.Name = name
		for _, value := range append(r.valuesOf(id, n), key.Values()...) {
			r.retainedKeys[value] = true
		}
		delete(r.revertedNames, id)
		held = append(held, authz.ForName+id)
	}
	return held, nil
}

// valuesOf returns the keys of the values that store a name and its addresses.
func (s *Sites) valuesOf(id string, n keys.Site) []string {
	values := []string{s.published.Prefix + id}
	for _, address := range addressesOf(n) {
		values = append(values, s.addresses.Prefix+address)
	}
	return values
}

func (r *restoreRun) decide(_ context.Context, c *restore.Change) error {
	stays := r.retainedKeys[c.Key] && !c.Saved.Exists
	if stays {
		c.KeepCurrent()
	}
	if address, ok := strings.CutPrefix(c.Key, r.addresses.Prefix); ok {
		return r.decideAddress(address, c)
	}
	id, isName := strings.CutPrefix(c.Key, r.published.Prefix)
	if !isName {
		return nil
	}
	if c.IsConcurrentAdd() && !stays {
		if !r.revertedNames[id] {
			return nil
		}
		c.Remove()
	}
	if err := r.decideName(c, stays); err != nil {
		return err
	}
	r.purge(id, c)
	return nil
}

// decideAddress makes an address that is written during the restore share the fate of its name.
func (r *restoreRun) decideAddress(address string, c *restore.Change) error {
	at, absent := r.addresses.Codec.Decode(c.Current.Data)
	switch {
	case absent != nil: // the address record is missing or damaged
	case r.only != "" && at.Name != r.only:
		return addressInUse(address) // another name took the address during the restore
	case c.IsConcurrentAdd() && r.revertedNames[at.Name]:
		c.Remove()
	case c.NewRevision != 0 && c.Saved.Exists:
		r.revertedNames[at.Name] = true
	}
	return nil
}

// purge makes the CDN drop a name that the restore changes.
func (r *restoreRun) purge(id string, c *restore.Change) {
	name, err := boxoipns.NameFromString(id)
	if err != nil || !r.o.HasCDN || bytes.Equal(c.Result.Data, c.Current.Data) {
		return
	}
	before, _ := r.published.Codec.Decode(c.Current.Data) // a bad record has no addresses
	after, _ := r.published.Codec.Decode(c.Result.Data)
	c.ExtraOps = append(c.ExtraOps, r.purgeOp(r.changeID(id), name, before, after))
}

// decideName keeps the takedown of a name, and the removals of its editors. stays says that the
// name is missing from the backup.
func (r *restoreRun) decideName(c *restore.Change, stays bool) error {
	now, _ := r.published.Codec.Decode(c.Current.Data) // a restore repairs a damaged record
	c.Describe("names", now.DisplayName())
	if !c.Result.Exists {
		return nil
	}
	after, err := r.published.Codec.Decode(c.Result.Data)
	if err != nil && now.Gone != nil { // unreadable, so the takedown cannot be added to it
		c.KeepCurrent()
		c.NoteKept(takedownsNote, now.DisplayName())
	}
	if err != nil {
		return nil
	}
	if dropRevokedEditors(&after, now) {
		c.NoteKept(revokedEditorsNote, after.DisplayName())
		data, err := r.published.Codec.Encode(after)
		if err != nil {
			return err
		}
		c.Set(data)
	}
	if stays {
		isUsed := func(address string) bool { return r.reusedAddresses[address] }
		after.Hosts = slices.DeleteFunc(after.Hosts, isUsed)
		after.Former = slices.DeleteFunc(after.Former, isUsed)
	} else if !r.carryTakedown(&after, now) {
		return nil
	}
	c.NoteKept(takedownsNote, after.DisplayName())
	data, err := r.published.Codec.Encode(after)
	c.Set(data)
	return err
}

// carryTakedown adds the takedown and the denials of the current name to the saved one. It reports
// whether that is a change.
func (r *restoreRun) carryTakedown(saved *keys.Site, now keys.Site) (changed bool) {
	for _, gone := range []*keys.SiteTakedown{now.Gone, r.takedowns[saved.Label]} {
		if saved.Gone == nil && gone != nil {
			saved.Gone, changed = gone, true
		}
	}
	for i, v := range saved.Versions {
		if !v.Denied && denies(now, v) {
			saved.Versions[i].Denied, changed = true, true
		}
	}
	return changed
}

// selectName returns the name to restore alone, or nil if the backup does not have it.
func (r *restoreRun) selectName(ctx context.Context, from restore.Source) (*restore.Part, error) {
	saved, err := r.savedName(from)
	if err != nil || saved.IPNS == "" {
		return nil, err
	}
	r.only = saved.IPNS
	id, err := boxoipns.NameFromString(saved.IPNS)
	if err != nil {
		return nil, fmt.Errorf("read the published name %s: %w", saved.Label, err)
	}
	if err := r.checkAddresses(ctx, saved); err != nil {
		return nil, err
	}
	account, values, err := r.o.Keys.InBackup(ctx, from, id)
	if err != nil {
		return nil, err
	}
	owner, err := r.o.Keys.Owner(ctx, id)
	if err != nil {
		return nil, err
	}
	now, err := r.published.Get(ctx, saved.IPNS)
	if err != nil && now.Revision == 0 { // a restore repairs a damaged record
		return nil, err
	}
	return &restore.Part{Label: "the published name " + saved.DisplayName(), Account: account,
		// Without force, no account loses a key.
		Exists: now.Revision != 0 || owner.Revision != 0 && owner.Value != account,
		Keys: slices.Concat(values, r.valuesOf(saved.IPNS, saved), r.valuesOf(saved.IPNS, now.Value),
			[]string{ipns.RecordKey(id)}),
		ClaimPrefix: authz.ForName + saved.IPNS}, nil
}

// savedName returns the name of the backup at an address, or the zero name. An address takes
// precedence over the label of a plain name.
func (r *restoreRun) savedName(from restore.Source) (found keys.Site, err error) {
	address := from.Only.Name
	err = from.Values([]string{space.Name}, func(key string, data []byte) error {
		n, err := r.published.Codec.Decode(data)
		if err != nil { // another name must not hold up this one
			return nil
		}
		n.IPNS = strings.TrimPrefix(key, r.published.Prefix)
		if n.IPNS == address || slices.Contains(addressesOf(n), strings.ToLower(address)) ||
			found.IPNS == "" && n.Plain && n.DisplayName() == address {
			found = n
		}
		return nil
	})
	return found, err
}

// checkAddresses refuses a saved name if another name has one of its addresses.
func (r *restoreRun) checkAddresses(ctx context.Context, saved keys.Site) error {
	for _, address := range addressesOf(saved) {
		other, err := r.find(ctx, address)
		if err != nil && !r.leadsTo(ctx, address, saved.IPNS) { // a restore repairs its own record
			return err
		}
		if other.exists() && other.IPNS != saved.IPNS {
			return addressInUse(address)
		}
	}
	for _, host := range saved.Hosts {
		counterpart := domains.WWWCounterpart(host)
		other, err := r.find(ctx, counterpart)
		if err == nil && other.exists() && other.IPNS != saved.IPNS &&
			!r.leadsTo(ctx, host, saved.IPNS) {
			return addressInUse(counterpart)
		}
	}
	return nil
}

func (r *restoreRun) leadsTo(ctx context.Context, address, id string) bool {
	at, err := r.addresses.Get(ctx, address)
	return err == nil && at.Value.Name == id
}

func addressInUse(address string) error {
	return conflict("the restored name needs the address %s, which leads to another name now; "+
		"remove that name, or its domain", address)
}
