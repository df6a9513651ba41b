package publish

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/feature/accounts"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/peer/restore"
)

// list is the stored record of a published list.
type list struct {
	Selection selection `json:"selection"`
	// These are the name's account and the selected account's incarnation, as of the request.
	Owner       string `json:"owner,omitempty"`
	Incarnation string `json:"incarnation,omitempty"`
	// HandedOver is set once the selected account has given away its pins, or received others.
	HandedOver bool `json:"handed_over,omitempty"`

	// These fields describe the latest version.
	Cid   string    `json:"cid"`
	At    time.Time `json:"at"`
	Pins  int       `json:"pins"`
	Bytes uint64    `json:"bytes"`

	// LeftOut is api.PublishedList.LeftOut. It may change without a new version.
	LeftOut int `json:"left_out,omitempty"`

	Problem string `json:"problem,omitempty"` // the first failure since the last success
}

type record = records.Record[list]

// isShownBy reports whether a name has had no other version since the list's latest one.
func (l list) isShownBy(n api.Name) bool {
	v := n.Current()
	return v.Cid != "" && v.Cid == l.Cid && v.Latest().At.Equal(l.At)
}

// toAPI describes a list to the owner of ctx.
func (l list) toAPI(ctx context.Context, n api.Name) api.PublishedList {
	if !authz.OwnerOf(ctx).May(authz.See, authz.KindPin, authz.Anybody) {
		l.LeftOut = 0
	}
	return api.PublishedList{Label: n.Label, IPNS: n.IPNS, Cid: l.Cid, Pins: l.Pins, Bytes: l.Bytes,
		Problem: l.Problem, LeftOut: l.LeftOut, Selection: api.ListSelection{Name: l.Selection.Name,
			Label: l.Selection.Label, Account: cmp.Or(l.Selection.Account, api.OperatorID)}}
}

// nameAt returns the zero name if there is none that the owner of ctx may see.
func (l *Lists) nameAt(ctx context.Context, address string) (api.Name, error) {
	n, err := l.o.Sites.Get(ctx, address)
	if httperr.Status(err) == http.StatusNotFound {
		return api.Name{}, nil
	}
	return n, err
}

var (
	errRestoring = httperr.With(http.StatusConflict, errors.New("lists do not change during a "+
		"restore; wait for its end, or repeat it if it was interrupted"))
	errHandedOver = errors.New("its name or its pins have changed hands; check the pins, and " +
		"publish the list again with --force")
)

// checkNoRestore fails while names, lists and pins may be restored only in part.
func (l *Lists) checkNoRestore(ctx context.Context) error {
	unfinished, err := restore.IsUnfinished(ctx, l.state, l.peer.Now())
	if unfinished {
		return errRestoring
	}
	return err
}

// checkOwners returns errHandedOver if the request for a list no longer speaks for the owners of
// its name and its pins.
func (l *Lists) checkOwners(ctx context.Context, r list, n api.Name) error {
	incarnation, err := accounts.IncarnationOf(ctx, l.state, r.Selection.Account)
	if err == nil && (r.HandedOver || r.Owner != n.Account || r.Incarnation != incarnation) {
		return errHandedOver
	}
	return err
}

// List returns the lists of the owner of ctx, or all for an administrator, sorted by label. It
// leaves out those whose names are down.
func (l *Lists) List(ctx context.Context) (shown []api.PublishedList, err error) {
	if err := authz.CheckOwner(ctx); err != nil {
		return nil, err
	}
	err = l.state.InReadSnapshot(ctx, func(ctx context.Context) error {
		shown, err = l.list(ctx)
		return err
	})
	return shown, err
}

func (l *Lists) list(ctx context.Context) ([]api.PublishedList, error) {
	shown := []api.PublishedList{}
	add := func(r list, n api.Name, problem error) {
		if problem != nil {
			r.Problem = problem.Error()
		}
		if authz.OwnerOf(ctx).May(authz.See, authz.KindClaim, n.Account) {
			shown = append(shown, r.toAPI(ctx, n))
		}
	}
	unreadable := func(u records.UnreadableRecord) {
		add(list{}, api.Name{Label: u.ID, IPNS: u.ID}, u.Err)
	}
	all, err := l.table.Readable(ctx, unreadable)
	if err != nil {
		return nil, fmt.Errorf("read the published lists: %w", err)
	}
	local := consensus.WithStale(ctx)
	for _, r := range all {
		n, err := l.nameAt(local, r.ID)
		if err != nil {
			unreadable(records.UnreadableRecord{ID: r.ID, Err: err})
		} else if r.Value.isShownBy(n) && n.Gone == nil {
			add(r.Value, n, cmp.Or(l.checkNoRestore(local), l.checkOwners(local, r.Value, n)))
		}
	}
	slices.SortFunc(shown, func(a, b api.PublishedList) int { return cmp.Compare(a.Label, b.Label) })
	return shown, nil
}

// BeforeHandOver implements sites.Lists. It halts the lists of both accounts' pins. The giver's
// would become empty, and the receiver's would get pins that nobody chose to publish.
func (l *Lists) BeforeHandOver(ctx context.Context, from, to string) error {
	halt := func(ctx context.Context) (ops []pinset.Op, _ error) {
		all, err := l.table.All(ctx)
		for _, r := range all {
			if account := r.Value.Selection.Account; account == from || account == to {
				r.Value.HandedOver = true
				ops = append(ops, l.table.Set(r))
			}
		}
		return ops, err
	}
	if err := l.state.Barrier(ctx); err != nil { // no conflict would reveal a missing list
		return err
	}
	_, err := l.state.Transact(authz.AsSideEffect(ctx), halt, consensus.CommitOptions{})
	return err
}
