package keys

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"

	"github.com/ipfs-cluster/ipfs-cluster/state"
	"github.com/ipfs/boxo/keystore"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/space"
)

// Keys of the keystore among the values of the cluster.
const (
	names     = space.Key + "/"     // followed by the name of a key
	selfPlace = space.Self + "/key" // the key called self
)

// Keys are the keys of the cluster. Any goroutine may use them.
type Keys struct {
	values records.State
	// places has the keys by their places among the values.
	places records.Table[crypto.PrivKey]
}

// New returns the keys among values. sealer seals and opens them.
func New(values records.State, sealer records.Sealer) *Keys {
	form := records.Codec[crypto.PrivKey]{Encode: crypto.MarshalPrivateKey,
		Decode: crypto.UnmarshalPrivateKey}
	return &Keys{values, records.Table[crypto.PrivKey]{State: values, Codec: form, Sealer: sealer}}
}

// Keyring is one request's view of the keystore, and the key called self.
type Keyring struct {
	keystore.Keystore
	Self crypto.PrivKey
}

// Open returns the keys with everything that was acknowledged before the call, unless ctx is stale.
// The keystore acts for the request of ctx, and is for one goroutine.
//
// The errors are those of consensus.Barrier and consensus.Commit.
func (k *Keys) Open(ctx context.Context) (Keyring, error) {
	if err := k.values.Barrier(ctx); err != nil {
		return Keyring{}, fmt.Errorf("read the keys of the cluster: %w", err)
	}
	self, err := k.ownSelf(ctx)
	if err != nil {
		return Keyring{}, err
	}
	return Keyring{Keystore: view{ctx, k}, Self: self}, nil
}

// self returns the key called self in a place. The first call makes it.
func (k *Keys) self(ctx context.Context, place string) (crypto.PrivKey, error) {
	for {
		key, _, err := k.get(ctx, place)
		if !errors.Is(err, state.ErrNotFound) {
			return key, err
		}
		key, _, err = crypto.GenerateEd25519Key(rand.Reader)
		if err != nil {
			return nil, fmt.Errorf("make the key self: %w", err)
		}
		op, err := k.places.Put(place, key)
		if err != nil {
			return nil, err
		}
		id, err := peer.IDFromPrivateKey(key)
		if err != nil {
			return nil, err
		}
		ops := []consensus.Op{op.IfRevision(0)}
		if place != selfPlace { // the cluster's belongs to its first publisher
			ops = append(ops, own(ctx, id))
		}
		err = k.commit(consensus.WithAction(ctx, nil), ops...) // not the change that was asked for
		if !errors.Is(err, consensus.ErrConflict) {            // on a conflict another peer has made it
			return key, err
		}
	}
}

// get returns the key in a place and its revision, by this peer's applied state. The error is
// state.ErrNotFound when there is none.
func (k *Keys) get(ctx context.Context, place string) (crypto.PrivKey, uint64, error) {
	r, err := k.places.Get(consensus.WithStale(ctx), place)
	if err == nil && r.Revision == 0 {
		err = state.ErrNotFound
	}
	return r.Value, r.Revision, err
}

// commit makes all changes or none. It returns the error of the first operation that failed.
func (k *Keys) commit(ctx context.Context, ops ...consensus.Op) error {
	if err := records.Commit(ctx, k.values, ops...); err != nil {
		return fmt.Errorf("commit keys: %w", err)
	}
	return nil
}
