package keys

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/ipfs-cluster/ipfs-cluster/state"
	"github.com/ipfs/boxo/ipns"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/space"
)

// owners is followed by the ID of a key. The value is the owner of that name. Names of earlier
// versions have none.
const owners = space.NameOwner + "/"

// theCluster owns names that were made without a token or user.
const theCluster = "the cluster"

// NotOwnerError reports that a name belongs to another owner.
type NotOwnerError struct{ Owner string }

// Error implements error.
func (e *NotOwnerError) Error() string {
	return fmt.Sprintf("this name belongs to %s; make a key of your own with key gen, or ask an "+
		"administrator", e.Owner)
}

// HTTPStatus is the status of the response.
func (*NotOwnerError) HTTPStatus() int { return http.StatusForbidden }

// Owner returns the owner of a name, by this peer's applied state.
func (k *Keys) Owner(ctx context.Context, id peer.ID) (string, error) {
	owner, _, err := k.ownerOf(ctx, id)
	return owner, err
}

// ownerOf returns the owner of a name, for [consensus.Owner.May], and the revision of that record.
// The revision is 0 if there is no record.
func (k *Keys) ownerOf(ctx context.Context, id peer.ID) (owner string, revision uint64, err error) {
	value, err := k.values.Value(consensus.WithStale(ctx), owners+id.String())
	if errors.Is(err, state.ErrNotFound) {
		return "", 0, nil
	}
	if err != nil {
		return "", 0, fmt.Errorf("look up the owner of a name: %w", err)
	}
	if owner = string(value.Data); owner == theCluster {
		owner = ""
	}
	return owner, value.Revision, nil
}

// MayPublish checks that the owner of ctx may publish a name. published reports whether it has a
// record already. The caller commits claim with the first record of the name, which makes the owner
// of ctx its owner. The error is a *NotOwnerError.
func (k *Keys) MayPublish(ctx context.Context, id peer.ID,
	published bool) (claim []consensus.Op, err error) {
	owner, revision, err := k.ownerOf(ctx, id)
	if err != nil {
		return nil, err
	}
	if revision == 0 && !published {
		return []consensus.Op{own(ctx, ipns.NameFromPeer(id)).IfRevision(0)}, nil
	}
	return nil, check(ctx, owner)
}

// check returns an error if the owner of ctx may not change a name that belongs to owner.
func check(ctx context.Context, owner string) error {
	if consensus.OwnerOf(ctx).May(consensus.Change, consensus.AKey, owner) {
		return nil
	}
	return &NotOwnerError{cmp.Or(owner, theCluster)}
}

// own returns the operation that makes the owner of ctx the owner of a name.
func own(ctx context.Context, name ipns.Name) consensus.Op {
	owner := cmp.Or(consensus.OwnerOf(ctx).Name, theCluster)
	return consensus.SetValueOp(owners+name.Peer().String(), []byte(owner))
}

// mayChange checks that the owner of ctx may remove or rename a key. forget removes the record of
// the owner.
func (k *Keys) mayChange(ctx context.Context, key Key) (forget []consensus.Op, err error) {
	id := key.Name.Peer()
	owner, revision, err := k.ownerOf(ctx, id)
	if revision > 0 {
		forget = append(forget, consensus.DelValueOp(owners+id.String()).IfRevision(revision))
	}
	return forget, errors.Join(err, check(ctx, owner))
}
