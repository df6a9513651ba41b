package pins

import (
	"cmp"
	"context"
	"fmt"

	"github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus/pinset"
)

// Kept describes one root that garbage collection keeps. If Err is set, it reports a failure
// instead.
type Kept struct {
	Cid    api.Cid
	Direct bool   // only the block of Cid is kept, and no block below it
	Name   string // for display; never the name of a private object
	Pinned bool   // the content is kept by a pin, and not by a resource without claims
	// Err reports unreadable records of a resource, so the list may lack their content. Name is then
	// the kind of that resource, and Cid is undefined.
	Err error
}

// EachKept lists everything that garbage collection keeps, as of one moment. It calls f once for
// each pin, ordered by the bytes of their CIDs, and then for the roots of resources without claims.
// These roots may repeat a CID. Unreadable records do not end the list, see Kept.Err.
//
// A collection also spares the blocks of running uploads, which the list leaves out.
func (reg *Registry) EachKept(ctx context.Context, f func(Kept) error) error {
	return reg.state.AtOneMoment(ctx, func(ctx context.Context) error {
		err := eachEntry(ctx, reg.state, func(e pinset.Entry) error {
			return f(Kept{Cid: e.Cid, Direct: e.Pin.MaxDepth == 0, Name: e.Pin.Name, Pinned: true})
		})
		for _, r := range reg.registered {
			if err == nil && r.Kind().ClaimPrefix == "" {
				err = reg.eachUnclaimed(ctx, r, f)
			}
		}
		return err
	})
}

// eachUnclaimed calls f for the roots of one resource that keeps content without claims.
func (reg *Registry) eachUnclaimed(ctx context.Context, r Resource, f func(Kept) error) error {
	kind := r.Kind().Name
	var stopped error
	unread := r.Roots(ctx, func(root Root) error {
		name := cmp.Or(root.Name, kind)
		if root.Account != "" {
			name += " of " + reg.state.AccountName(root.Account)
		}
		stopped = f(Kept{Cid: root.Cid, Name: name})
		return stopped
	})
	if stopped != nil || unread == nil {
		return stopped
	}
	// If the whole state is unreadable, fail instead of reporting the resource's records as damaged.
	if _, err := reg.state.Len(ctx); err != nil || ctx.Err() != nil {
		return fmt.Errorf("list the %s: %w", kind, cmp.Or(ctx.Err(), err))
	}
	return f(Kept{Name: kind, Err: unread})
}
