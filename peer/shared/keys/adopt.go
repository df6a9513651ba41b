package keys

import (
	"context"
	"errors"

	"github.com/ipfs-cluster/ipfs-cluster/state"
	"github.com/ipfs/boxo/ipns"
	"github.com/ipfs/boxo/keystore"
	"github.com/libp2p/go-libp2p/core/crypto"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/space"
)

// Adopt stores the key of another node, and returns its name here. If another key has the name, the
// end of the key's ID is appended. A key called self replaces the cluster's own only if that one
// has never been used to publish and was not itself adopted. A dry run stores nothing.
func (k *Keys) Adopt(ctx context.Context, name string, private crypto.PrivKey,
	dry bool) (keyName string, known bool, err error) {
	if err := authz.CheckOwner(ctx); err != nil {
		return "", false, err
	}
	key, err := keyOf(name, private)
	if err != nil {
		return "", false, err
	}
	text := key.Name.String()
	for _, keyName := range []string{name, name + "-" + text[len(text)-6:]} {
		r, err := k.get(ctx, pathOf(keyName))
		switch {
		case err != nil || r.Value.Name == key.Name:
			return keyName, true, err
		case r.Revision != 0 && (keyName != selfName || !k.unused(ctx, r.Value.Name)):
			continue
		case dry:
			return keyName, false, nil
		}
		r.Value = key
		if !k.unused(ctx, key.Name) { // it is here under another name, and keeps its owner
			return keyName, false, k.commit(ctx, k.byPath.Set(r))
		}
		return keyName, false, k.commit(ctx, k.byPath.Set(r), k.setOwnerOp(ctx, key.Name))
	}
	return "", false, keystore.ErrKeyExists
}

// unused reports whether a key is known to have neither an owner nor a record.
func (k *Keys) unused(ctx context.Context, name ipns.Name) bool {
	absent := func(path string) bool {
		_, err := k.values.Value(ctx, path)
		return errors.Is(err, state.ErrNotFound)
	}
	return absent(ownerPrefix+name.Peer().String()) && absent(space.IPNS+"/"+name.String())
}
