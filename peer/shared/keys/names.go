package keys

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"

	"github.com/ipfs/boxo/ipns"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
)

// This file serves published names. It reads this peer's applied state, and checks no permissions.

// Key is a private key of the cluster. The zero Key is none.
type Key struct {
	KeyName string // in the keystore
	Name    ipns.Name
	Private crypto.PrivKey
}

func keyOf(keyName string, private crypto.PrivKey) (Key, error) {
	id, err := peer.IDFromPrivateKey(private)
	if err != nil {
		return Key{}, err
	}
	return Key{keyName, ipns.NameFromPeer(id), private}, nil
}

// Generate returns a new key, which is not stored yet.
func Generate(keyName string) (Key, error) {
	private, _, err := crypto.GenerateEd25519Key(rand.Reader)
	if err != nil {
		return Key{}, fmt.Errorf("make the key %s: %w", keyName, err)
	}
	return keyOf(keyName, private)
}

func pathOf(keyName string) string {
	if keyName == selfName {
		return selfPath
	}
	return keyPrefix + keyName
}

// keyNameAt is the inverse of pathOf.
func keyNameAt(path string) string {
	if path == selfPath {
		return selfName
	}
	return strings.TrimPrefix(path, keyPrefix)
}

// ByName returns the key with a name in the keystore, or the zero Key.
func (k *Keys) ByName(ctx context.Context, keyName string) (Key, error) {
	r, err := k.get(ctx, pathOf(keyName))
	if err != nil {
		return Key{}, fmt.Errorf("read key %q: %w", keyName, err)
	}
	if r.Revision != 0 {
		r.Value.KeyName = keyName
	}
	return r.Value, nil
}

// ByID returns the key of an IPNS name, or the zero Key. If the key has several names in the
// keystore, it returns any of them. It reads all keys, unless this peer has recently read that one.
func (k *Keys) ByID(ctx context.Context, id ipns.Name) (Key, error) {
	if path, seen := k.pathCache.Get(id); seen {
		if key, err := k.ByName(ctx, keyNameAt(path)); err == nil && key.Name == id {
			return key, nil
		}
	}
	all, err := k.All(ctx)
	return all[id], err
}

// Find is ByName, but prefers a tenant's own keys.
func (k *Keys) Find(ctx context.Context, keyName string) (Key, error) {
	key, err := k.ByName(ctx, prefixOf(authz.OwnerOf(ctx).Name)+keyName)
	if err != nil || key.Private != nil {
		return key, err
	}
	return k.ByName(ctx, keyName)
}

// LocalName returns the name by which the owner of ctx finds the key.
func (k Key) LocalName(ctx context.Context) string {
	return strings.TrimPrefix(k.KeyName, prefixOf(authz.OwnerOf(ctx).Name))
}

// IsSelf reports whether the key is called self, by the cluster or by a tenant.
func (k Key) IsSelf() bool {
	return k.KeyName == selfName || strings.HasSuffix(k.KeyName, "/"+selfName)
}

// All returns the keys of all accounts.
func (k *Keys) All(ctx context.Context) (map[ipns.Name]Key, error) {
	var faults []error
	all, err := k.Readable(ctx, func(err error) { faults = append(faults, err) })
	if err := errors.Join(append(faults, err)...); err != nil {
		return nil, err
	}
	return all, nil
}

// Readable is All for work that must go on despite unreadable keys. It leaves them out, and calls
// report for each. Callers must not delete or permit anything because a key is missing.
func (k *Keys) Readable(ctx context.Context, report func(error)) (map[ipns.Name]Key, error) {
	values, err := k.values.Values(consensus.WithStale(ctx), keyPrefix)
	if err != nil {
		return nil, fmt.Errorf("list keys: %w", err)
	}
	all := make(map[ipns.Name]Key)
	for _, value := range append(values, pinset.Value{Key: selfName}) {
		key, err := k.ByName(ctx, strings.TrimPrefix(value.Key, keyPrefix))
		switch {
		case err != nil && ctx.Err() != nil:
			return nil, err
		case err != nil:
			report(err)
		case key.Private != nil:
			all[key.Name] = key
		}
	}
	return all, nil
}

// Add returns the operation that stores a new key.
func (k *Keys) Add(key Key) pinset.Op { return k.create(pathOf(key.KeyName), key) }
