package moves

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinmerge"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/feature/moves/pinlist"
	"github.com/underlay/underlay/feature/s3"
	"github.com/underlay/underlay/peer/pins"
	"github.com/underlay/underlay/peer/pins/backup"
)

// selection lists the content of an export. It has an entry for each claim in the pinset, and for
// each root that is kept without a claim, such as a file tree. Every entry names the claim or the
// kind of resource that keeps it. An adoption recreates current objects and current versions of
// names from their entries. All other entries are adopted as plain pins.
type selection struct {
	run     *run
	account string // the selected account's ID, or authz.ByCluster; empty: all accounts

	entries  []*pinlist.Entry
	objects  map[reference]bool // the account and CID of each current object in a bucket
	versions map[reference]bool // versions of published names that addClaims must not list
	plain    map[string]int     // counts entries that an adoption only pins, by resource kind
	private  bool               // an old version or a part of a private S3 object is selected
}

// reference is a CID and its owner.
type reference struct{ owner, cid string }

// selectEntries returns the entries that the request selects, and adds notes about the content that
// is left out.
func (r *run) selectEntries(ctx context.Context) ([]*pinlist.Entry, error) {
	q := r.request
	s := &selection{run: r, account: q.Account, objects: make(map[reference]bool),
		versions: make(map[reference]bool), plain: make(map[string]int)}
	// An unknown account is an error only if no content is selected, because a removed account may
	// still have content under its ID.
	lookupErr := s.lookUpAccount(ctx)
	if err := s.addAll(ctx); err != nil {
		return nil, err
	}
	if len(s.entries) == 0 && q.isFiltered() {
		return nil, cmp.Or(lookupErr, errors.New("no pin or published name matches the selection"))
	}
	s.notePlainPins()
	if s.private {
		r.note("earlier versions and parts of private objects stay encrypted, and need the keys in a " +
			"backup")
	}
	r.note("keys, accounts, settings, empty buckets, unfinished uploads, and the numbers of copies " +
		"of pins are left out; restore a backup before you adopt this, to get them back")
	return s.entries, nil
}

// isFiltered reports whether an export selects less than everything.
func (r request) isFiltered() bool { return r.Name != "" || r.Label != "" || r.Account != "" }

// lookUpAccount replaces the name of the selected account with its ID.
func (s *selection) lookUpAccount(ctx context.Context) error {
	if s.hasAccount("") {
		return nil
	}
	owner, err := s.run.o.Account(ctx, s.run.o.State, s.account)
	if err != nil {
		return err
	}
	s.account = cmp.Or(owner.Name, authz.ByCluster)
	return nil
}

// hasAccount reports whether the account with an ID is selected. The ID "" means the operator.
func (s *selection) hasAccount(id string) bool {
	return s.account == "" || s.account == cmp.Or(id, authz.ByCluster)
}

func (s *selection) addAll(ctx context.Context) error {
	q := s.run.request
	names, err := s.run.o.Sites.List(ctx)
	if err := s.reportReadError(ctx, "the names", err); err != nil {
		return err
	}
	for _, n := range names {
		for _, v := range n.Versions {
			if q.Name != "" || isPublished(n) && v.Cid == n.Current().Cid {
				s.versions[reference{authz.ForName + n.IPNS, v.Cid}] = true
			}
		}
	}
	if !q.selector().IsOneName() {
		if err := s.addObjects(ctx); err != nil {
			return err
		}
		if err := pins.EachSaved(ctx, s.run.o.State, s.addClaims); err != nil {
			return err
		}
	}
	// An export filtered by name or label omits unclaimed content, such as file trees. Of the
	// published names, it includes only the one with the requested label.
	s.addNames(slices.DeleteFunc(names,
		func(n api.Name) bool { return !q.selector().HasName(n.Label) }))
	if q.Name != "" || q.Label != "" {
		return nil
	}
	return s.addUnclaimed(ctx)
}

// reportReadError reports a failed read as a problem, so that the export continues. It returns an
// error if the cluster is unavailable. An unreadable record's content is still exported through its
// claims.
func (s *selection) reportReadError(ctx context.Context, what string, err error) error {
	if isTransient(err) {
		return fmt.Errorf("list %s: %w", what, err)
	}
	return s.run.report(ctx, what, "", err)
}

// addPin adds an entry if its account, name and metadata are selected.
func (s *selection) addPin(account string, e pinlist.Entry) (added bool) {
	if !s.hasAccount(account) || !s.run.request.selector().HasPin(e.PinOptions) {
		return false
	}
	s.entries = append(s.entries, &e)
	return true
}

// addObjects adds the current objects of all buckets.
func (s *selection) addObjects(ctx context.Context) error {
	before := len(s.entries)
	kind := s.run.o.Buckets.Buckets.Kind().Name
	err := s.run.o.Buckets.EachObject(ctx, func(o s3.ExportedObject, err error) error {
		if err != nil {
			if o.Claim != "" && !s.hasAccount(o.Account) && !isTransient(err) {
				return nil
			}
			return s.reportReadError(ctx, "the "+kind, err)
		}
		s.objects[reference{o.Account, o.Cid}] = true
		s.addPin(o.Account, pinlist.Entry{Cid: o.Cid, PinOptions: o.Options,
			KeptBy: &pinlist.RetentionReason{Kind: kind, Claim: o.Claim}})
		return nil
	})
	if err != nil {
		return err
	}
	if len(s.entries) > before {
		s.run.note("the settings of buckets and the locks of objects are left out; a backup has them")
	}
	return nil
}

// addClaims adds an entry for each claim of a pin. It skips the claims of current objects and of
// current versions of names, which have entries of their own.
func (s *selection) addClaims(saved backup.Pin) error {
	// The shards of a sharded pin get no entries, because the pin's root covers their content.
	if saved.Type != clusterapi.DataType && saved.Type != clusterapi.MetaType {
		return nil
	}
	c := saved.Cid.String()
	for _, stored := range saved.Claims {
		claim := pinset.Claim{Owner: stored.Owner, Account: stored.Account}
		account := authz.AccountOf(claim)
		ofBucket := strings.HasPrefix(claim.Owner, authz.ForBucket)
		if s.versions[reference{claim.Owner, c}] || ofBucket && s.objects[reference{account, c}] {
			continue
		}
		pin := cmp.Or(stored.Pin, &saved.Pin)
		claim.Pin = *pin
		kind := s.run.o.Pinset.Resources.KindOf(claim)
		e := pinlist.Entry{Cid: c, Timestamp: pin.Timestamp, PinOptions: pinmerge.Export(pin.PinOptions),
			KeptBy: &pinlist.RetentionReason{Kind: kind.Name,
				Claim: cmp.Or(claim.Owner, authz.ByCluster)}}
		if kind.Counted {
			e.Metadata = nil // a counted claim's metadata is only a reference count
		}
		if saved.Type == clusterapi.MetaType {
			e.Mode = clusterapi.PinModeRecursive
		}
		if !s.addPin(account, e) {
			continue
		}
		switch {
		case ofBucket && authz.IsPrivate(claim):
			s.private = true
		case ofBucket:
			s.plain["earlier versions and parts of uploads in buckets"]++
		case authz.IsResource(claim.Owner):
			// kind.Name is empty for a resource kind from a later release; kind.One is its singular noun.
			s.plain[cmp.Or(kind.Name, kind.Singular)]++
		}
	}
	return nil
}

// isPublished reports whether an adoption can recreate a name from its current version.
func isPublished(n api.Name) bool { return !n.Plain && n.Gone == nil && n.Current().Cid != "" }

// addNames adds the current versions of the selected accounts' names.
func (s *selection) addNames(names []api.Name) {
	var added, leftOut, withPath []string
	for _, n := range names {
		if !s.hasAccount(n.Account) {
			continue
		}
		v := n.Current()
		if !isPublished(n) {
			leftOut = append(leftOut, n.Label)
			continue
		}
		s.entries = append(s.entries, &pinlist.Entry{Cid: v.Cid,
			PinOptions: clusterapi.PinOptions{Name: n.Label},
			Published:  &pinlist.Published{Label: n.Label, Title: n.Title, File: v.File},
			KeptBy: &pinlist.RetentionReason{Kind: s.run.o.Sites.Kind().Name, Claim: authz.ForName +
				n.IPNS}})
		added = append(added, n.Label)
		if v.Path != "" {
			withPath = append(withPath, n.Label)
		}
	}
	s.noteNames(leftOut, "only a backup brings back names that are down, plain IPNS names and names "+
		"without a current version")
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
// unreadable record is reported, and the content of other resources is still exported.
func (s *selection) addUnclaimed(ctx context.Context) error {
	for _, resource := range s.run.o.Pinset.Resources.All() {
		kind := resource.Kind().Name
		err := resource.Roots(ctx, func(root pins.Root) error {
			if root.Owner == "" && s.addPin(root.Account, s.entryFor(kind, root)) {
				s.plain[kind]++
			}
			return nil
		})
		if err := s.reportReadError(ctx, "the "+kind, err); err != nil {
			return err
		}
	}
	return nil
}

// entryFor returns the entry for a root without a claim. In an export of all accounts, it appends
// the account's name to the entry's name, except for the operator's roots.
func (s *selection) entryFor(kind string, root pins.Root) pinlist.Entry {
	e := pinlist.Entry{Cid: root.Cid.String(), PinOptions: clusterapi.PinOptions{Name: root.Name},
		KeptBy: &pinlist.RetentionReason{Kind: kind}}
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
		s.run.note("without a restored backup, these come back as plain pins: %s",
			strings.Join(kinds, ", "))
	}
}
