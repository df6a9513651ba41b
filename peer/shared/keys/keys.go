package keys

import (
	"context"
	"errors"
	"fmt"

	lru "github.com/hashicorp/golang-lru/v2"
	"github.com/ipfs/boxo/ipns"
	"github.com/ipfs/boxo/keystore"
	"github.com/libp2p/go-libp2p/core/crypto"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/space"
)

// Key prefixes of the keystore among the replicated values.
const (
	keyPrefix = space.Key + "/"     // followed by the name of a key
	selfPath  = space.Self + "/key" // the key called self
)

// Keys are the keys of the cluster. Any goroutine may use them.
type Keys struct {
	values records.State
	byPath records.Table[Key]    // by the full key of their value
	owners records.Table[string] // by the ID of a key
	// pathCache has the storage paths at which keys were read last. ByID checks them before it trusts
	// them.
	pathCache *lru.Cache[ipns.Name, string]
}

const pathCacheSize = 1024

// New returns the keys stored in values. sealer seals and opens them.
func New(values records.State, sealer records.Sealer) *Keys {
	codec := records.Codec[Key]{
		Encode: func(key Key) ([]byte, error) { return crypto.MarshalPrivateKey(key.Private) },
		Decode: func(data []byte) (Key, error) {
			private, err := crypto.UnmarshalPrivateKey(data)
			if err != nil {
				return Key{}, err
			}
			return keyOf("", private)
		}}
	pathCache, _ := lru.New[ipns.Name, string](pathCacheSize) // it fails only for a size below 1
	return &Keys{values, records.Table[Key]{State: values, Codec: codec, Sealer: sealer},
		ownersIn(values), pathCache}
}

// Keyring is one request's view of the keystore, and the key called self.
type Keyring struct {
	keystore.Keystore
	Self crypto.PrivKey
}

// Open returns the keys, including every change acknowledged before the call, unless ctx is stale.
// The keystore acts for the request of ctx, and is not safe for concurrent use.
//
// The errors are those of consensus.Barrier and consensus.Commit.
func (k *Keys) Open(ctx context.Context) (Keyring, error) {
	if err := authz.CheckOwner(ctx); err != nil {
		return Keyring{}, fmt.Errorf("read the keys of the cluster: %w", err)
	}
	if err := k.values.Barrier(ctx); err != nil {
		return Keyring{}, fmt.Errorf("read the keys of the cluster: %w", err)
	}
	self, err := k.ownSelf(ctx)
	if err != nil {
		return Keyring{}, err
	}
	return Keyring{Keystore: view{ctx, k}, Self: self}, nil
}

// self returns the self key stored at path. The first call generates it.
func (k *Keys) self(ctx context.Context, path string) (crypto.PrivKey, error) {
	for {
		r, err := k.get(ctx, path)
		if err != nil || r.Revision != 0 {
			return r.Value.Private, err
		}
		r.Value, err = Generate(selfName)
		if err != nil {
			return nil, err
		}
		ops := []pinset.Op{k.byPath.Set(r)}
		if path != selfPath { // the cluster's self belongs to its first publisher
			ops = append(ops, k.setOwnerOp(ctx, r.Value.Name))
		}
		err = k.commit(authz.AsSideEffect(ctx), ops...)
		if !errors.Is(err, consensus.ErrConflict) { // on a conflict another peer created it
			return r.Value.Private, err
		}
	}
}

// get returns the record at path, from this peer's applied state.
func (k *Keys) get(ctx context.Context, path string) (records.Record[Key], error) {
	r, err := k.byPath.Get(consensus.WithStale(ctx), path)
	if err == nil && r.Revision != 0 {
		k.pathCache.Add(r.Value.Name, path)
	}
	return r, err
}

// create returns the operation that stores a key at path, if that is unused.
func (k *Keys) create(path string, key Key) pinset.Op {
	return k.byPath.Put(path, key).IfRevision(0)
}

// commit makes all changes or none. It returns the error of the first operation that failed.
func (k *Keys) commit(ctx context.Context, ops ...pinset.Op) error {
	if err := records.Commit(ctx, k.values, ops...); err != nil {
		return fmt.Errorf("commit keys: %w", err)
	}
	return nil
}
