package publish

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/feature/mirrors/pages"
	"github.com/underlay/underlay/feature/moves"
	"github.com/underlay/underlay/feature/s3"
	"github.com/underlay/underlay/feature/s3/buckets"
	"github.com/underlay/underlay/peer/ipfs/dags"
	"github.com/underlay/underlay/peer/pins"
	"github.com/underlay/underlay/peer/shared/keys"
)

// minLifetime is the least time until the expiry of a listed pin. Uploads for a name, such as
// previews, are pinned for an hour. The rest allows for the clocks of clients.
const minLifetime = time.Hour + 10*time.Minute

// selection chooses the pins of a list, see api.ListSelection.
type selection struct {
	Name    string `json:"name,omitempty"`
	Label   string `json:"label,omitempty"`
	Account string `json:"account,omitempty"` // an ID; empty for the operator
}

// scan is one pass over the pinset. It lists only the kinds of claims that it knows to be public.
type scan struct {
	*Lists
	account  string
	selector moves.Selector
	now      time.Time

	sites   map[string]keys.Site // the names except lists, by the owner of their claims
	onIPFS  map[string]bool      // the owners of the claims of buckets that are not private
	objects dags.Visits          // the selected current objects

	found   pages.Set
	leftOut int // see belongsToOthers
	// hidden has the content that no claim may list, see contentOf.
	hidden dags.Visits
}

// contentOf returns the same CID for all CIDs of a block.
func contentOf(c cid.Cid) cid.Cid { return cid.NewCidV1(cid.Raw, c.Hash()) }

// tempDir returns the directory for the temporary files of large lists.
func (l *Lists) tempDir() string { return l.peer.Node().Repo.Path() }

// selectEntries returns the public content that a selection chooses, with the sizes that the pinset
// knows. It reads one snapshot of the state, and fails if a record is unreadable. It leaves out
// the content of ownName, the IPNS name of the list. The caller must close the result. leftOut
// counts the matching pins of other accounts.
func (l *Lists) selectEntries(ctx context.Context, of selection,
	ownName string) (_ *pages.Set, leftOut int, _ error) {
	dir := l.tempDir()
	s := &scan{Lists: l, account: of.Account, selector: moves.Selector{Name: of.Name, Label: of.Label},
		now: l.peer.Now(), sites: make(map[string]keys.Site), onIPFS: make(map[string]bool),
		objects: dags.Visits{Dir: dir}, found: pages.Set{Dir: dir}, hidden: dags.Visits{Dir: dir}}
	defer s.objects.Close()
	defer s.found.Close()
	defer s.hidden.Close()
	err := l.state.InReadSnapshot(authz.AsOperator(ctx), func(ctx context.Context) error {
		if err := cmp.Or(s.readNames(ctx), s.readBuckets(ctx)); err != nil {
			return err
		}
		delete(s.sites, authz.ForName+ownName)
		return pins.EachEntry(ctx, l.state, s.visit)
	})
	public := &pages.Set{Dir: dir}
	for part := 0; err == nil && part < pages.Parts; part++ {
		err = s.copyPublic(part, public)
	}
	if err != nil {
		public.Close()
		return nil, 0, fmt.Errorf("select the pins: %w", err)
	}
	return public, s.leftOut, nil
}

// copyPublic copies the found entries of a part, except for hidden and denied content.
func (s *scan) copyPublic(part int, to *pages.Set) error {
	found, err := s.found.Part(part)
	if err != nil {
		return err
	}
	for _, e := range found {
		hidden, err := s.hidden.Has(contentOf(e.Cid))
		if err == nil && !hidden && !s.o.Policy().Block(e.Cid).Denied {
			err = to.Add(e)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (s *scan) readNames(ctx context.Context) error {
	all, err := keys.Sites(s.state).All(ctx)
	for _, r := range all {
		own, _ := s.table.Get(ctx, r.ID) // a damaged list must not stop the others
		if v := r.Value.Current(); v.Project == listProject || v.Cid != "" && v.Cid == own.Value.Cid {
			continue
		}
		r.Value.IPNS = r.ID
		s.sites[authz.ForName+r.ID] = r.Value
	}
	return err
}

func (s *scan) readBuckets(ctx context.Context) error {
	all, err := s.o.Buckets.List(ctx)
	for _, b := range all {
		s.onIPFS[authz.ForBucket+b.ID] = !b.IsPrivate()
		if b.IsPrivate() || b.Account != s.account || s.selector.IsOneName() {
			continue
		}
		if err := s.readObjects(ctx, b); err != nil {
			return fmt.Errorf("list the bucket %s: %w", b.Name, err)
		}
	}
	return err
}

func (s *scan) readObjects(ctx context.Context, b *buckets.Bucket) error {
	for o, err := range b.Current(ctx) {
		if err != nil {
			return err
		}
		if o.IsPrivate() || o.StaysPrivate || !s.selector.HasPin(s3.AsPin(b, o)) {
			continue
		}
		root, err := cid.Decode(o.Root())
		if err != nil {
			continue // no pin belongs to this object
		}
		if _, err := s.objects.Add(root); err != nil {
			return err
		}
	}
	return nil
}

func (s *scan) visit(e pinset.Entry) error {
	if e.Pin.Type != clusterapi.DataType && e.Pin.Type != clusterapi.MetaType {
		return nil // the root of a sharded pin covers its shards
	}
	if slices.ContainsFunc(e.Claims, s.isPrivate) || s.isWithheld(e) {
		_, err := s.hidden.Add(contentOf(e.Cid.Cid))
		return err
	}
	var chosen pages.Entry // from the first recursive claim, or else the first direct one
	for _, claim := range e.Claims {
		selected, err := s.isSelected(e.Cid.Cid, claim)
		if err != nil {
			return err
		}
		next := entryOf(e, claim)
		if selected && (!chosen.Cid.Defined() || chosen.Direct && !next.Direct) {
			chosen = next
		}
	}
	if chosen.Cid.Defined() {
		return s.found.Add(chosen)
	}
	if s.belongsToOthers(e) {
		s.leftOut++
	}
	return nil
}

// belongsToOthers reports whether the selectors match a pin or a name of another account. It reads
// the options of the pin and not of the claims, which only their owners may see.
func (s *scan) belongsToOthers(e pinset.Entry) bool {
	return slices.ContainsFunc(e.Claims, func(claim pinset.Claim) bool {
		claim.Pin = e.Pin
		return authz.AccountOf(claim) != s.account && !authz.IsPrivate(claim) &&
			s.matchesPinOrName(e.Cid.Cid, claim)
	})
}

// entryOf returns the line that a claim on a pin would have in a list.
func entryOf(e pinset.Entry, claim pinset.Claim) pages.Entry {
	line := pages.Entry{Cid: e.Cid.Cid, Name: claim.Pin.Name,
		Direct: claim.Pin.Mode == clusterapi.PinModeDirect && e.Pin.Type == clusterapi.DataType}
	if strings.HasPrefix(line.Name, "s3://") { // a CID is public, but a key need not be
		line.Name = ""
	}
	if !line.Direct || e.Pin.MaxDepth == 0 {
		line.Size = e.Bytes
	}
	return line
}

// isPrivate reports whether a claim is on encrypted content, or on content that awaits encryption.
func (s *scan) isPrivate(claim pinset.Claim) bool {
	account := authz.AccountOf(claim)
	if strings.HasPrefix(claim.Owner, authz.ForBucket) {
		return authz.IsPrivate(claim) || !s.onIPFS[claim.Owner] && account == s.account
	}
	// Anybody can give a pin such a name, which must not remove content from the lists of others.
	return authz.IsPrivate(claim) && (account == s.account || account == "")
}

// isWithheld reports whether content belongs to a name of the account that is down, and no other
// name of the account shows it. Previews do not count, because an editor could hide any pin with
// one.
func (s *scan) isWithheld(e pinset.Entry) (withheld bool) {
	for _, claim := range e.Claims {
		n, isName := s.sites[claim.Owner]
		if !isName || authz.AccountOf(claim) != s.account {
			continue
		}
		if s.shows(n, e.Cid.Cid) {
			return false
		}
		withheld = withheld || s.isDown(n)
	}
	return withheld
}

func (s *scan) shows(n keys.Site, c cid.Cid) bool {
	return n.Current().Cid == c.String() && !s.isDown(n)
}

func (s *scan) isDown(n keys.Site) bool {
	return n.Gone != nil || slices.ContainsFunc(append([]string{n.IPNS, n.Label}, n.Hosts...),
		func(address string) bool { return s.o.Policy().Denies("/ipns/" + address) })
}

func (s *scan) isSelected(c cid.Cid, claim pinset.Claim) (bool, error) {
	switch {
	case authz.AccountOf(claim) != s.account:
		return false, nil
	case strings.HasPrefix(claim.Owner, authz.ForBucket):
		return s.objects.Has(c)
	}
	return s.matchesPinOrName(c, claim), nil
}

// matchesPinOrName reports whether the selectors match the claim of a lasting pin, a pinning
// request or the current version of a name, whatever its account.
func (s *scan) matchesPinOrName(c cid.Cid, claim pinset.Claim) bool {
	if !authz.IsResource(claim.Owner) || strings.HasPrefix(claim.Owner, authz.ForRequest) {
		lasts := !claim.Pin.ExpiredAt(s.now.Add(minLifetime))
		return lasts && s.selector.HasPin(claim.Pin.PinOptions)
	}
	n, isName := s.sites[claim.Owner]
	return isName && s.shows(n, c) && s.selector.HasName(n.Label)
}
