package keys

import (
	"cmp"
	"context"
	"fmt"
	"net/http"

	"github.com/ipfs/boxo/ipns"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/internal/httperr"
)

// ownerPrefix is the prefix of the owners of names. Names of release 0.1 have none.
const ownerPrefix = space.NameOwner + "/"

// operatorOwner represents the unnamed account, in stored values.
const operatorOwner = "the cluster"

func ownersIn(values records.State) records.Table[string] {
	return records.Table[string]{State: values, Prefix: ownerPrefix, Codec: records.Codec[string]{
		Encode: func(owner string) ([]byte, error) { return []byte(cmp.Or(owner, operatorOwner)), nil },
		Decode: func(data []byte) (string, error) {
			if string(data) == operatorOwner {
				return "", nil
			}
			return string(data), nil
		}}}
}

// NotOwnerError reports that a name belongs to another owner.
type NotOwnerError struct{ Owner string }

// Error implements error.
func (e *NotOwnerError) Error() string {
	return fmt.Sprintf("this name belongs to %s; make a key of your own with key gen, or ask an "+
		"administrator", e.Owner)
}

// HTTPStatus is the status of the response.
func (*NotOwnerError) HTTPStatus() int { return http.StatusForbidden }

// Owner returns the owner of a name, for [authz.Owner.May], from this peer's applied state.
func (k *Keys) Owner(ctx context.Context, name ipns.Name) (records.Record[string], error) {
	owner, err := k.owners.Get(consensus.WithStale(ctx), name.Peer().String())
	if err != nil {
		return owner, fmt.Errorf("look up the owner of a name: %w", err)
	}
	return owner, nil
}

// MayPublish checks that the owner of ctx may publish a name. published reports whether it has a
// record already. The caller commits claim with the first record of the name, which makes the owner
// of ctx its owner. The error is a *NotOwnerError, or comes from CheckSelf.
func (k *Keys) MayPublish(ctx context.Context, name ipns.Name,
	published bool) (claim []pinset.Op, err error) {
	if err := authz.CheckOwner(ctx); err != nil {
		return nil, err
	}
	if err := k.CheckSelf(ctx, Key{Name: name}); err != nil {
		return nil, err
	}
	owner, err := k.Owner(ctx, name)
	if err != nil {
		return nil, err
	}
	if owner.Revision == 0 && !published {
		return []pinset.Op{k.setOwnerOp(ctx, name).IfRevision(0)}, nil
	}
	return nil, k.check(ctx, owner.Value)
}

// CheckSelf returns an error with status 403 if key is the cluster's self, and the owner of ctx may
// not change its name; see authz.Owner.NoFiles. It reads this peer's applied state.
func (k *Keys) CheckSelf(ctx context.Context, key Key) error {
	if !authz.OwnerOf(ctx).NoFiles {
		return nil
	}
	self, err := k.ByName(consensus.WithStale(ctx), selfName)
	if err != nil {
		return err
	}
	if key.KeyName == selfName || self.Private != nil && self.Name == key.Name {
		return httperr.With(http.StatusForbidden, fmt.Errorf("this token may not publish under the "+
			"key self, which all accounts share; %s. Or make a key of your own with key gen",
			authz.FilesAdvice))
	}
	return nil
}

// check returns an error if the owner of ctx may not change a name that belongs to owner.
func (k *Keys) check(ctx context.Context, owner string) error {
	if authz.OwnerOf(ctx).May(authz.Change, authz.KindKey, owner) {
		return nil
	}
	// Tenants do not learn the names of other accounts.
	named, ok := k.values.(interface{ AccountName(id string) string })
	if !ok || authz.OwnerOf(ctx).Tenant {
		return &NotOwnerError{"another account"}
	}
	return &NotOwnerError{api.AccountNames(named.AccountName).Of(owner)}
}

// SetOwner returns the operation that makes an account the owner of a name and its key.
func (k *Keys) SetOwner(name ipns.Name, account string) pinset.Op {
	return k.owners.Put(name.Peer().String(), account)
}

// RequireOwner returns the requirement that a result of Owner is still current.
func (k *Keys) RequireOwner(owner records.Record[string]) pinset.Op {
	return k.owners.Require(owner)
}

// setOwnerOp is SetOwner for the owner of ctx.
func (k *Keys) setOwnerOp(ctx context.Context, name ipns.Name) pinset.Op {
	return k.SetOwner(name, authz.OwnerOf(ctx).Name)
}

// mayChange checks that the owner of ctx may remove or rename a key. forget removes its owner
// record.
func (k *Keys) mayChange(ctx context.Context, key Key) (forget []pinset.Op, err error) {
	owner, err := k.Owner(ctx, key.Name)
	if err != nil {
		return nil, err
	}
	if err := k.check(ctx, owner.Value); err != nil {
		return nil, err
	}
	if owner.Revision > 0 {
		forget = append(forget, k.owners.Delete(owner))
	}
	return forget, nil
}
