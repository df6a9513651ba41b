package keys

import (
	"context"
	"errors"

	"github.com/ipfs-cluster/ipfs-cluster/state"
	"github.com/ipfs/boxo/ipns"
	"github.com/ipfs/boxo/keystore"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/space"
)

// Adopt stores the key of another node, and returns its name here. If another key has the name, the
// end of the key's ID is appended. A key called self replaces the cluster's own only if that was
// neither published with nor adopted. A dry run stores nothing.
func (k *Keys) Adopt(ctx context.Context, name string, key crypto.PrivKey,
	dry bool) (called string, known bool, err error) {
	id, err := peer.IDFromPrivateKey(key)
	if err != nil {
		return "", false, err
	}
	text := ipns.NameFromPeer(id).String()
	for _, called := range []string{name, name + "-" + text[len(text)-6:]} {
		place := names + called
		if called == "self" {
			place = selfPlace
		}
		old, revision, err := k.get(ctx, place)
		switch {
		case errors.Is(err, state.ErrNotFound):
		case err != nil || old.Equals(key):
			return called, true, err
		case place != selfPlace || !k.unused(ctx, old):
			continue
		}
		op, err := k.places.Put(place, key)
		if err != nil || dry {
			return called, false, err
		}
		if !k.unused(ctx, key) { // it is here under another name, and keeps its owner
			return called, false, k.commit(ctx, op.IfRevision(revision))
		}
		return called, false, k.commit(ctx, op.IfRevision(revision), own(ctx, id))
	}
	return "", false, keystore.ErrKeyExists
}

// unused reports whether a key is known to have neither an owner nor a record.
func (k *Keys) unused(ctx context.Context, key crypto.PrivKey) bool {
	id, err := peer.IDFromPrivateKey(key)
	absent := func(place string) bool {
		_, err := k.values.Value(ctx, place)
		return errors.Is(err, state.ErrNotFound)
	}
	return err == nil && absent(owners+id.String()) &&
		absent(space.IPNS+"/"+ipns.NameFromPeer(id).String())
}
