package keys

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/libp2p/go-libp2p/core/crypto"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
)

// A tenant's key NAME is stored as ACCOUNT/NAME among all others, so administrators can use it, and
// leaders of an earlier release republish its name.

const selfName = "self"

// prefixOf returns the prefix of an account's own names. The operator has none.
func prefixOf(account string) string {
	if account == "" {
		return ""
	}
	return strings.NewReplacer("%", "%25", "/", "%2F").Replace(account) + "/"
}

// place returns the place of the key with a name, or the place for a new one. Accounts keep their
// keys when tenants are switched on or off.
func (v view) place(name string) string {
	who := consensus.OwnerOf(v.ctx)
	own, shared := names+prefixOf(who.Name)+name, names+name
	if own == shared || v.seesAt(own) || who.Apart && !v.seesAt(shared) {
		return own
	}
	return shared
}

// seesAt reports whether a place has a key that the owner of the request may see.
func (v view) seesAt(place string) bool {
	r, err := v.keys.get(v.ctx, place)
	return err == nil && v.sees(r)
}

func (v view) sees(r records.Record[Key]) bool {
	if r.Revision == 0 {
		return false
	}
	owner, err := v.keys.Owner(v.ctx, r.Value.Name)
	return err == nil && consensus.OwnerOf(v.ctx).May(consensus.See, consensus.AKey, owner.Value)
}

// ownSelf returns the key called self for the owner of ctx. A tenant that has published with the
// cluster's self keeps using it.
func (k *Keys) ownSelf(ctx context.Context) (crypto.PrivKey, error) {
	who, v := consensus.OwnerOf(ctx), view{ctx, k}
	own := names + prefixOf(who.Name) + selfName
	if !who.Apart || who.Name == "" || !v.seesAt(own) && v.seesAt(selfPlace) {
		return k.self(ctx, selfPlace)
	}
	return k.self(ctx, own)
}

// HandOverAll gives the keys of an account to another one, with the names that they publish, and
// counts them. A key gets a numeric suffix if the receiver already uses its name.
func (k *Keys) HandOverAll(ctx context.Context, from string,
	to consensus.Owner) (moved int, err error) {
	values, err := k.values.Values(ctx, names)
	if err != nil {
		return 0, err
	}
	// Select them up front, because one key may have several names and has only one owner.
	only := consensus.Owner{Name: from, Confined: true, Apart: true}
	giver := view{consensus.WithOwner(ctx, only), k}
	values = slices.DeleteFunc(append(values, pinset.Value{Key: selfPlace}),
		func(v pinset.Value) bool { return !giver.seesAt(v.Key) })
	for _, value := range values {
		done, err := k.values.Transact(ctx, func(ctx context.Context) ([]pinset.Op, error) {
			return view{consensus.WithOwner(ctx, to), k}.take(value.Key, from)
		})
		if err != nil {
			return moved, err
		}
		moved += min(1, len(done.Errs))
	}
	return moved, nil
}

// take returns the operations that make the owner of the view the owner of another account's key.
func (v view) take(place, from string) ([]pinset.Op, error) {
	r, err := v.keys.places.Get(v.ctx, place)
	if err != nil || r.Revision == 0 {
		return nil, err
	}
	ops := []pinset.Op{v.keys.own(v.ctx, r.Value.Name)}
	if place == selfPlace {
		return ops, nil
	}
	name := strings.TrimPrefix(strings.TrimPrefix(place, names), prefixOf(from))
	next := v.place(name)
	for n := 2; next != place; n++ {
		there, err := v.keys.places.Get(v.ctx, next)
		if err != nil {
			return nil, err
		}
		if there.Revision == 0 && next != names+selfName {
			return append(ops, v.keys.create(next, r.Value), v.keys.places.Delete(r)), nil
		}
		next = v.place(fmt.Sprintf("%s-%d", name, n))
	}
	return ops, nil
}
