package moves

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/ipfs-cluster/ipfs-cluster/api"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/feature/moves/pinlist"
	"github.com/underlay/underlay/peer/pins"
	"github.com/underlay/underlay/peer/pins/backup"
)

// selection lists the content of an export. Garbage collection keeps the claims in the pinset, and
// the roots that resources keep without a claim. Each of these gets an entry, or is named in a
// note. Objects and published names have entries from which an adoption recreates them. All other
// kinds of resources are listed as plain pins.
type selection struct {
	run     *run
	account string // an ID or consensus.ByCluster; empty: all accounts

	entries  []*pinlist.Entry
	objects  map[reference]bool // the content of current objects, by account
	versions map[reference]bool // the content of readable names, by the owner of its claim
	plain    map[string]int     // the number of plain pins, by the kind of resource behind them
	private  bool               // some private content is not that of a current object
}

// reference is a CID and its owner.
type reference struct{ owner, cid string }

// selected returns the entries that the request selects, and notes everything that they leave out.
func (r *run) selected(ctx context.Context) ([]*pinlist.Entry, error) {
	q := r.request
	s := &selection{run: r, account: q.Account, objects: make(map[reference]bool),
		versions: make(map[reference]bool), plain: make(map[string]int)}
	lookupErr := s.lookUpAccount(ctx) // a removed account may still have content under its ID
	if err := s.addAll(ctx); err != nil {
		return nil, err
	}
	if len(s.entries) == 0 && q.isFiltered() {
		return nil, cmp.Or(lookupErr, errors.New("no pin or published name matches the selection"))
	}
	s.notePlainPins()
	if s.private {
		r.note("earlier versions and parts of private objects are left out; copy them with an S3 client")
	}
	r.note("keys, accounts, settings, empty buckets, unfinished uploads, and the owners and numbers " +
		"of copies of pins are left out; a backup has them")
	return s.entries, nil
}

// isFiltered reports whether an export selects less than everything.
func (q request) isFiltered() bool { return q.Name != "" || q.Label != "" || q.Account != "" }

// lookUpAccount replaces the name of the selected account with its ID.
func (s *selection) lookUpAccount(ctx context.Context) error {
	if s.hasAccount("") {
		return nil
	}
	owner, err := s.run.o.Account(ctx, s.run.o.State, s.account)
	if err != nil {
		return err
	}
	s.account = cmp.Or(owner.Name, consensus.ByCluster)
	return nil
}

// hasAccount reports whether an account is selected. The operator's is "".
func (s *selection) hasAccount(id string) bool {
	return s.account == "" || s.account == cmp.Or(id, consensus.ByCluster)
}

func (s *selection) addAll(ctx context.Context) error {
	q := s.run.request
	names, err := s.run.o.Sites.List(ctx)
	if err != nil {
		return err
	}
	for _, n := range names {
		for _, v := range n.Versions {
			s.versions[reference{consensus.ForName + n.IPNS, v.Cid}] = true
		}
	}
	onlyOneName := q.Name == "" && q.Label != "" && !strings.Contains(q.Label, "=")
	if !onlyOneName {
		if err := s.addObjects(ctx); err != nil {
			return err
		}
		if err := s.run.o.Pinset.EachSaved(ctx, s.addClaims); err != nil {
			return err
		}
	}
	if q.Name != "" || q.Label != "" {
		s.addNames(slices.DeleteFunc(names, func(n wire.Name) bool { return n.Label != q.Label }))
		return nil
	}
	s.addNames(names)
	return s.addUnclaimed(ctx)
}

// addPin adds an entry if its account, name and metadata are selected.
func (s *selection) addPin(account string, e pinlist.Entry) (added bool) {
	q := s.run.request
	key, value, byMetadata := strings.Cut(q.Label, "=")
	if !s.hasAccount(account) || !strings.HasPrefix(e.Name, q.Name) ||
		byMetadata && e.Metadata[key] != value {
		return false
	}
	s.entries = append(s.entries, &e)
	return true
}

// addObjects adds the current objects of all buckets.
func (s *selection) addObjects(ctx context.Context) error {
	before := len(s.entries)
	err := s.run.o.Buckets.EachObject(ctx, func(account, c string, as api.PinOptions) {
		s.objects[reference{account, c}] = true
		s.addPin(account, pinlist.Entry{Cid: c, PinOptions: as})
	})
	if err != nil {
		return err
	}
	if len(s.entries) > before {
		s.run.note("the settings of buckets and the locks of objects are left out; a backup has them")
	}
	return nil
}

// addClaims adds a pin's claims. It skips current objects and names, which have their own entries.
func (s *selection) addClaims(saved backup.Pin) error {
	if saved.Type != api.DataType && saved.Type != api.MetaType { // a shard; its root covers it
		return nil
	}
	c := saved.Cid.String()
	for _, stored := range saved.Claims {
		claim := pinset.Claim{Owner: stored.Owner, Account: stored.Account}
		account := consensus.AccountOf(claim)
		ofBucket := strings.HasPrefix(claim.Owner, consensus.ForBucket)
		if s.versions[reference{claim.Owner, c}] || ofBucket && s.objects[reference{account, c}] {
			continue
		}
		pin := cmp.Or(stored.Pin, &saved.Pin)
		claim.Pin = *pin
		if ofBucket && consensus.IsPrivate(claim) { // its blocks are of no use without its record
			s.private = s.private || s.hasAccount(account)
			continue
		}
		e := pinlist.Entry{Cid: c, Timestamp: pin.Timestamp, PinOptions: api.PinOptions{
			Name: pin.Name, Mode: pin.Mode, Metadata: pin.Metadata, ExpireAt: pin.ExpireAt}}
		if saved.Type == api.MetaType {
			e.Mode = api.PinModeRecursive
		}
		if !s.addPin(account, e) {
			continue
		}
		switch {
		case ofBucket:
			s.plain["earlier versions and parts of uploads in buckets"]++
		case consensus.IsResource(claim.Owner):
			kind := s.run.o.Pinset.KindOf(claim)
			s.plain[cmp.Or(kind.Name, kind.One)]++ // a kind of a later release has no Name
		}
	}
	return nil
}

// addNames adds the current versions of the selected accounts' names.
func (s *selection) addNames(names []wire.Name) {
	var added, leftOut, withHistory, withPath []string
	for _, n := range names {
		if !s.hasAccount(n.Account) {
			continue
		}
		v := n.Current()
		if n.Plain || n.Gone != nil || v.Cid == "" {
			leftOut = append(leftOut, n.Label)
			continue
		}
		s.entries = append(s.entries, &pinlist.Entry{Cid: v.Cid,
			PinOptions: api.PinOptions{Name: n.Label},
			Published:  &pinlist.Published{Label: n.Label, Title: n.Title, File: v.File}})
		added = append(added, n.Label)
		if len(n.Versions) > 1 {
			withHistory = append(withHistory, n.Label)
		}
		if v.Path != "" {
			withPath = append(withPath, n.Label)
		}
	}
	s.noteNames(leftOut,
		"names that are down, plain IPNS names or without a current version are left out")
	s.noteNames(withHistory, "the earlier versions and previews of some names are left out")
	s.noteNames(withPath, "names that lead to a path below their CID are listed without that path")
	if len(added) > 0 {
		s.run.note("the domains, former labels and settings of names are left out; a backup has them")
	}
}

func (s *selection) noteNames(labels []string, text string) {
	if len(labels) > 0 {
		s.run.note("%s (%d): %s", text, len(labels), strings.Join(labels, ", "))
	}
}

// addUnclaimed adds the content that resources keep without a claim, such as file trees. An
// unreadable record is reported, and does not cost the content of other resources.
func (s *selection) addUnclaimed(ctx context.Context) error {
	for _, resource := range s.run.o.Pinset.Resources() {
		kind := resource.Kind().Name
		err := resource.Roots(ctx, func(root pins.Root) error {
			if root.Owner == "" && s.addPin(root.Account, s.entryFor(root)) {
				s.plain[kind]++
			}
			return nil
		})
		if transient(err) {
			return fmt.Errorf("list the %s: %w", kind, err)
		}
		if err := s.run.report(ctx, "the "+kind, "", err); err != nil {
			return err
		}
	}
	return nil
}

// entryFor returns the entry for a root without a claim. In an export of all accounts, only the
// operator's root keeps its bare name.
func (s *selection) entryFor(root pins.Root) pinlist.Entry {
	e := pinlist.Entry{Cid: root.Cid.String(), PinOptions: api.PinOptions{Name: root.Name}}
	if root.Account == "" {
		return e
	}
	e.Metadata = map[string]string{"account": root.Account}
	if s.account == "" {
		e.Name += " of " + s.run.o.AccountName(root.Account)
	}
	return e
}

func (s *selection) notePlainPins() {
	var kinds []string
	for _, kind := range slices.Sorted(maps.Keys(s.plain)) {
		kinds = append(kinds, fmt.Sprintf("%s (%d)", kind, s.plain[kind]))
	}
	if len(kinds) > 0 {
		s.run.note("these are listed only by their content, and come back as plain pins: %s",
			strings.Join(kinds, ", "))
	}
}
