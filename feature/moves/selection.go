package moves

import (
	"cmp"
	"context"
	"errors"
	"strings"

	"github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/feature/moves/pinlist"
	"github.com/underlay/underlay/peer/pins/backup"
)

// selected returns the pins, names and files that the request selects.
func (r *run) selected(ctx context.Context) (entries []*pinlist.Entry, err error) {
	q := r.request
	var unknown error // a removed account may still have pins under its ID
	if !r.selects("") && r.o.Account != nil {
		var owner consensus.Owner
		if owner, unknown = r.o.Account(ctx, r.o.State, q.Account); unknown == nil {
			r.request.Account = cmp.Or(owner.Name, consensus.ByCluster)
		}
	}
	if q.Label == "" || q.Name != "" || strings.Contains(q.Label, "=") {
		if entries, err = r.selectedPins(ctx); err != nil {
			return nil, err
		}
	}
	names, err := r.o.Sites.List(ctx)
	if err != nil {
		return nil, err
	}
	var left []string
	for _, n := range names {
		switch v := n.Current(); {
		case q.Name+q.Label != "" && q.Label != n.Label, !r.selects(n.Account):
		case n.Plain || n.Gone != nil || v.Cid == "":
			left = append(left, n.Label)
		default:
			entries = append(entries, &pinlist.Entry{Cid: v.Cid, PinOptions: api.PinOptions{Name: n.Label},
				Published: &pinlist.Published{Label: n.Label, Title: n.Title, File: v.File}})
		}
	}
	if len(left) > 0 {
		r.note("names that are down, plain IPNS names or without a current version are left out (%d): %s",
			len(left), strings.Join(left, ", "))
	}
	if q.Name+q.Label == "" {
		entries, err = r.withFiles(ctx, entries)
	}
	if err == nil && len(entries) == 0 && q.Name+q.Label+q.Account != "" {
		err = cmp.Or(unknown, errors.New("no pin or published name matches the selection"))
	}
	return entries, err
}

// withFiles adds the files of the selected tenant, or those of the cluster, unless they are empty.
func (r *run) withFiles(ctx context.Context, entries []*pinlist.Entry) ([]*pinlist.Entry, error) {
	if !r.selects("") {
		ctx = consensus.WithOwner(ctx,
			consensus.Owner{Name: r.request.Account, Confined: true, Apart: true})
	}
	tree, release, err := r.o.Files.Read(ctx, false)
	if err != nil {
		return nil, err
	}
	defer release()
	root, err := tree.GetDirectory().GetNode()
	if err != nil || len(root.Links()) == 0 {
		return entries, err
	}
	return append(entries,
		&pinlist.Entry{Cid: root.Cid().String(), PinOptions: api.PinOptions{Name: "files"}}), nil
}

func (r *run) selects(account string) bool {
	return r.request.Account == "" || r.request.Account == cmp.Or(account, consensus.ByCluster)
}

// selectedPins returns an entry for each selected object and claim. It skips the claims of
// published names, and those of buckets on the content of a current object.
func (r *run) selectedPins(ctx context.Context) (entries []*pinlist.Entry, err error) {
	key, value, labelled := strings.Cut(r.request.Label, "=")
	current := make(map[string]bool)
	add := func(account string, e pinlist.Entry) {
		if r.selects(account) && strings.HasPrefix(e.Name, r.request.Name) &&
			(!labelled || e.Metadata[key] == value) {
			entries = append(entries, &e)
		}
	}
	if err := r.o.Buckets.EachObject(ctx, func(account, c string, as api.PinOptions) {
		current[c] = true
		add(account, pinlist.Entry{Cid: c, PinOptions: as})
	}); err != nil {
		return nil, err
	}
	if len(entries) > 0 {
		r.note("the settings of buckets and the locks of objects are left out; a backup has them")
	}
	err = r.o.Pinset.EachSaved(ctx, func(saved backup.Pin) error {
		if saved.Type != api.DataType && saved.Type != api.MetaType {
			return nil
		}
		for _, claim := range saved.Claims {
			if strings.HasPrefix(claim.Owner, consensus.ForName) ||
				strings.HasPrefix(claim.Owner, consensus.ForBucket) && current[saved.Cid.String()] {
				continue
			}
			pin := cmp.Or(claim.Pin, &saved.Pin)
			if saved.Type == api.MetaType {
				pin.Mode = api.PinModeRecursive
			}
			add(consensus.AccountOf(pinset.Claim{Owner: claim.Owner, Account: claim.Account}),
				pinlist.Entry{Cid: saved.Cid.String(), Timestamp: pin.Timestamp, PinOptions: api.PinOptions{
					Name: pin.Name, Mode: pin.Mode, Metadata: pin.Metadata, ExpireAt: pin.ExpireAt}})
		}
		return nil
	})
	return entries, err
}
