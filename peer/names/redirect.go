package names

import (
	"context"
	"fmt"
	"net/http"
	"slices"

	"github.com/ipfs/boxo/ipns"
	"github.com/ipfs/boxo/path"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
)

// Redirection leads names to another version of their content.
type Redirection struct {
	Names []string
	Ops   []consensus.Op
	// Announce has functions that send the new records to the network after the commit.
	Announce []func(context.Context) error
}

// Redirect leads the names that lead to from, or below it, to the same place of to. If only is not
// nil, other names stay.
func (n *Names) Redirect(ctx context.Context, from, to cid.Cid,
	only []string) (r Redirection, err error) {
	leading, err := n.LeadingTo(ctx, from)
	if err != nil {
		return r, err
	}
	for name, below := range leading {
		if only != nil && !slices.Contains(only, name) {
			continue
		}
		if versions, ok := n.At(ctx, name); ok {
			return r, ownVersions{fmt.Errorf("%s has versions of its own; publish the new one there",
				versions.Label)}
		}
		all, err := n.keys.All(ctx)
		if err != nil {
			return r, err
		}
		id, _ := peer.Decode(name)
		key := all[ipns.NameFromPeer(id)].Private
		if key == nil {
			return r, fmt.Errorf("the key of %s is missing in the keystore", name)
		}
		if _, err := n.keys.MayPublish(ctx, id, true); err != nil {
			return r, err
		}
		target, err := path.NewPath("/ipfs/" + to.String() + below)
		if err != nil {
			return r, err
		}
		op, announce, err := n.Next(ctx, key, target)
		if err != nil {
			return r, err
		}
		r.Names, r.Ops = append(r.Names, name), append(r.Ops, op)
		r.Announce = append(r.Announce, announce)
	}
	return r, nil
}

// ownVersions refuses to redirect a published name, whose record follows its versions.
type ownVersions struct{ error }

// HTTPStatus is the status of the APIs' answer.
func (ownVersions) HTTPStatus() int { return http.StatusConflict }
