package publish

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/feature/accounts"
	"github.com/underlay/underlay/feature/sites"
	"github.com/underlay/underlay/proxy/fault"
)

const (
	// keptVersions lets a mirror finish reading a version that has just been replaced.
	keptVersions = 2
	// maxLists bounds the lists of one account, because the leader scans the pinset for each.
	maxLists = 20
)

// request has the facts by which admit decides.
type request struct {
	selection selection
	force     bool
}

// Publish publishes a list under the name at an address, or brings it up to date. It returns when
// enough peers hold the version.
func (l *Lists) Publish(ctx context.Context, address string,
	q api.ListRequest) (none api.PublishedList, _ error) {
	n, err := l.nameAt(ctx, address)
	if err != nil {
		return none, err
	}
	if err := cmp.Or(l.state.Barrier(ctx), l.checkNoRestore(ctx)); err != nil {
		return none, err
	}
	next, err := l.newList(ctx, n, q.ListSelection)
	if err != nil {
		return none, err
	}
	asked := request{next.Selection, q.Force}
	old, err := l.admit(ctx, n, asked)
	if err != nil {
		return none, err
	}
	release, err := l.stageRequested(ctx, n, old, &next)
	if err != nil {
		return none, err
	}
	defer release()
	change := next.nameRequest()
	if len(n.Versions) == 0 || n.Plain {
		change.Keep = new(keptVersions)
	}
	store := func(ctx context.Context, before, after api.Name) ([]pinset.Op, error) {
		_, err := l.admit(ctx, before, asked)
		next.Owner, next.At = after.Account, after.Current().Latest().At
		authz.Describe(ctx, "publish pins as %s with %s", after.Label, next.Selection.flags())
		return []pinset.Op{l.table.Put(after.IPNS, next)}, err
	}
	n, err = l.o.Sites.ChangeWith(ctx, address, change, sites.ChangeOptions{ExtraOps: store})
	if err != nil {
		return none, err
	}
	return next.toAPI(ctx, n), nil
}

// stageRequested selects the entries of a list that a client has requested, and stages them.
func (l *Lists) stageRequested(ctx context.Context, n api.Name, old list,
	next *list) (release func(), _ error) {
	selected, leftOut, err := l.selectEntries(ctx, next.Selection, n.IPNS)
	if err != nil {
		return nil, err
	}
	defer selected.Close()
	next.LeftOut = leftOut
	if selected.Summary().Entries == 0 && (old.Cid == "" || old.Selection != next.Selection) {
		return nil, fault.Errorf(http.StatusBadRequest, "no public pin matches %s; pin something "+
			"first, or choose other pins", next.Selection.flags())
	}
	sized, _, err := l.withSizes(ctx, selected, n.Current().Cid)
	if err != nil {
		return nil, err
	}
	defer sized.Close()
	return l.stage(ctx, sized, next)
}

// inherit completes a selection from the name's existing list, so that no repair widens that list.
func (l *Lists) inherit(ctx context.Context, n api.Name,
	q api.ListSelection) (api.ListSelection, error) {
	stored, err := l.table.Get(ctx, n.IPNS)
	if stored.Revision == 0 {
		return q, err
	}
	if old := stored.Value.Selection; err == nil && q.Account == "" { // admit handles a damaged record
		if q.Name == "" && q.Label == "" {
			q.Name, q.Label = old.Name, old.Label
		}
		if authz.OwnerOf(ctx).May(authz.See, authz.KindClaim, old.Account) {
			q.Account = cmp.Or(old.Account, api.OperatorID)
		}
	}
	return q, nil
}

// newList returns a list without a version, if the caller may publish the selected pins.
func (l *Lists) newList(ctx context.Context, n api.Name, q api.ListSelection) (r list, err error) {
	if q, err = l.inherit(ctx, n, q); err != nil {
		return r, err
	}
	who := authz.OwnerOf(ctx)
	r.Selection = selection{Name: q.Name, Label: q.Label, Account: who.Name}
	switch q.Account {
	case "", who.Name:
	case api.OperatorID:
		r.Selection.Account = ""
	default:
		var other authz.Owner
		other, err = accounts.OwnerNamed(ctx, l.state, q.Account)
		r.Selection.Account = other.Name
	}
	// This refusal comes first, so that it does not reveal which accounts exist.
	if !who.May(authz.See, authz.KindClaim, r.Selection.Account) {
		return r, fault.Errorf(http.StatusForbidden, "only an administrator can publish the pins of "+
			"another account; leave out --account")
	}
	if err == nil {
		r.Incarnation, err = accounts.IncarnationOf(ctx, l.state, r.Selection.Account)
	}
	return r, err
}

// admit checks that the caller may publish a selection under a name. It returns the list that the
// name shows, or the zero list.
func (l *Lists) admit(ctx context.Context, n api.Name, q request) (list, error) {
	who := authz.OwnerOf(ctx)
	if len(n.Versions) == 0 {
		return list{}, l.checkCount(ctx, who.Name)
	}
	if !who.May(authz.Change, authz.KindKey, n.Account) { // a list would outlast a share
		return list{}, fault.Errorf(http.StatusForbidden, "only the owner of %s can publish pins "+
			"under it; choose another name", n.Label)
	}
	r, err := l.table.Get(ctx, n.IPNS)
	if err != nil && (r.Revision == 0 || !q.force) { // force replaces a damaged record
		return list{}, err
	}
	old := r.Value
	if err := l.checkUnforced(ctx, n, old, q); err != nil && !q.force {
		return list{}, fault.Errorf(http.StatusConflict, "%s: %w", n.Label, err)
	}
	if !old.isShownBy(n) {
		return list{}, l.checkCount(ctx, n.Account)
	}
	return old, nil
}

// checkUnforced refuses a request that may replace or reveal something by accident.
func (l *Lists) checkUnforced(ctx context.Context, n api.Name, old list, q request) error {
	switch {
	case n.Gone != nil:
		return errors.New(`the name was taken down; "underlay names up" brings it back`)
	case !old.isShownBy(n):
		return errors.New("the name shows other content, or a list that has ended; choose another " +
			"name, or check the selectors and add --force")
	case old.Selection != q.selection:
		return fmt.Errorf("the list has the selection %s; repeat that, or change it with --force",
			old.Selection.flags())
	}
	return l.checkOwners(ctx, old, n)
}

func (l *Lists) checkCount(ctx context.Context, owner string) error {
	all, err := l.table.Readable(ctx, func(records.UnreadableRecord) {}) // those are not scanned
	own := slices.DeleteFunc(all, func(r record) bool { return r.Value.Owner != owner })
	if len(own) >= maxLists {
		return fault.Errorf(http.StatusConflict, "an account can publish at most %d lists; remove "+
			`one with "underlay names rm"`, maxLists)
	}
	return err
}

// flags returns a selection as the flags of the command.
func (s selection) flags() (text string) {
	if s.Name != "" {
		text += fmt.Sprintf("--name=%q ", s.Name)
	}
	if s.Label != "" {
		text += fmt.Sprintf("--label=%q ", s.Label)
	}
	return text + fmt.Sprintf("--account=%q", cmp.Or(s.Account, api.OperatorID))
}
