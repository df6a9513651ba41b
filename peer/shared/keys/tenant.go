package keys

import (
	"context"
	"fmt"
	"strings"

	"github.com/libp2p/go-libp2p/core/crypto"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
)

// A tenant's key NAME is stored as ACCOUNT/NAME among all others, so administrators can use it.

const selfName = "self"

// prefixOf returns the prefix of an account's own names. The operator has none.
func prefixOf(account string) string {
	if account == "" {
		return ""
	}
	return strings.NewReplacer("%", "%25", "/", "%2F").Replace(account) + "/"
}

// path returns the storage path of the key with a name, or the storage path for a new one. Accounts
// keep their keys when tenants are switched on or off.
func (v view) path(name string) (string, error) {
	who := authz.OwnerOf(v.ctx)
	own, shared := keyPrefix+prefixOf(who.Name)+name, keyPrefix+name
	if own == shared {
		return own, nil
	}
	return v.choose(own, shared)
}

// choose returns the first of an account's own storage path and the shared one that has a key it
// may see. If neither has, a tenant gets its own, and others the shared one.
func (v view) choose(own, shared string) (string, error) {
	for _, path := range []string{own, shared} {
		if seen, err := v.visibleAt(path); err != nil || seen {
			return path, err
		}
	}
	if authz.OwnerOf(v.ctx).Tenant {
		return own, nil
	}
	return shared, nil
}

// visibleAt reports whether a storage path has a key that the owner of the request may see.
func (v view) visibleAt(path string) (bool, error) {
	r, err := v.keys.get(v.ctx, path)
	if err != nil {
		return false, err
	}
	return v.visible(r)
}

func (v view) visible(r records.Record[Key]) (bool, error) {
	if r.Revision == 0 {
		return false, nil
	}
	who := authz.OwnerOf(v.ctx)
	if !who.Tenant { // the owner of the key makes no difference, and kubo may search all keys
		return who.May(authz.See, authz.KindKey, authz.Anybody), nil
	}
	owner, err := v.keys.Owner(v.ctx, r.Value.Name)
	if err != nil {
		return false, err
	}
	return who.May(authz.See, authz.KindKey, owner.Value), nil
}

// ownSelf returns the key called self for the owner of ctx. A tenant that has published with the
// cluster's self keeps using it.
func (k *Keys) ownSelf(ctx context.Context) (crypto.PrivKey, error) {
	who := authz.OwnerOf(ctx)
	if !who.Tenant || who.Name == "" {
		return k.self(ctx, selfPath)
	}
	path, err := view{ctx, k}.choose(keyPrefix+prefixOf(who.Name)+selfName, selfPath)
	if err != nil {
		return nil, err
	}
	return k.self(ctx, path)
}

// HandOverAll gives the keys of an account to another one, with the names that they publish, and
// counts them. A key gets a numeric suffix if the receiver already uses its name.
func (k *Keys) HandOverAll(ctx context.Context, from string,
	to authz.Owner) (moved int, err error) {
	if err := authz.CheckOwner(ctx); err != nil {
		return 0, err
	}
	values, err := k.values.Values(ctx, keyPrefix)
	if err != nil {
		return 0, err
	}
	// Select them up front, because one key may have several names and has only one owner.
	only := authz.Owner{Name: from, Confined: true, Tenant: true}
	giver := view{authz.WithOwner(ctx, only), k}
	var given []string
	for _, value := range append(values, pinset.Value{Key: selfPath}) {
		own, err := giver.visibleAt(value.Key)
		if err != nil {
			return 0, err
		}
		if own {
			given = append(given, value.Key)
		}
	}
	for _, path := range given {
		done, err := k.values.Transact(ctx, func(ctx context.Context) ([]pinset.Op, error) {
			return view{authz.WithOwner(ctx, to), k}.takeOverOps(path, from)
		}, consensus.CommitOptions{})
		if err != nil {
			return moved, err
		}
		moved += min(1, len(done.Errs))
	}
	return moved, nil
}

// HandOver returns the operations that give one key of an account to another one. A key among the
// giver's own moves to the receiver's own, because the receiver would not find it otherwise.
func (k *Keys) HandOver(ctx context.Context, key Key, from, to string) ([]pinset.Op, error) {
	stays := []pinset.Op{k.SetOwner(key.Name, to)}
	if from == "" || from == to || !strings.HasPrefix(key.KeyName, prefixOf(from)) {
		return stays, nil
	}
	now, err := k.ByName(ctx, key.KeyName)
	if err != nil {
		return nil, err
	}
	if now.Name != key.Name { // it has just been renamed
		return stays, nil
	}
	receiver := authz.Owner{Name: to, Confined: true, Tenant: true}
	return view{authz.WithOwner(ctx, receiver), k}.takeOverOps(pathOf(key.KeyName), from)
}

// takeOverOps returns the operations that make the owner of the view the owner of another account's
// key.
func (v view) takeOverOps(path, from string) ([]pinset.Op, error) {
	r, err := v.keys.byPath.Get(v.ctx, path)
	if err != nil || r.Revision == 0 {
		return nil, err
	}
	ops := []pinset.Op{v.keys.setOwnerOp(v.ctx, r.Value.Name)}
	if path == selfPath {
		return ops, nil
	}
	name := strings.TrimPrefix(strings.TrimPrefix(path, keyPrefix), prefixOf(from))
	for n, as := 2, name; ; n++ {
		next, err := v.path(as)
		if err != nil {
			return nil, err
		}
		if next == path {
			return ops, nil
		}
		there, err := v.keys.byPath.Get(v.ctx, next)
		if err != nil {
			return nil, err
		}
		if there.Revision == 0 && next != keyPrefix+selfName {
			return append(ops, v.keys.create(next, r.Value), v.keys.byPath.Delete(r)), nil
		}
		as = fmt.Sprintf("%s-%d", name, n)
	}
}
