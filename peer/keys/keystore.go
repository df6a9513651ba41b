package keys

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/ipfs-cluster/ipfs-cluster/state"
	"github.com/ipfs/boxo/keystore"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
)

// errNoName has the text of kubo's error.
var errNoName = errors.New("key name must be at least one character")

// view is one request's view of the keystore. It reads the applied state of this peer. Kubo's
// interface has no context, so the view keeps one.
type view struct {
	ctx  context.Context // of the request; the view lives as long
	keys *Keys
}

var _ keystore.Keystore = view{}

// Has implements keystore.Keystore.
func (v view) Has(name string) (bool, error) {
	_, err := v.Get(name)
	if errors.Is(err, keystore.ErrNoSuchKey) {
		return false, nil
	}
	return err == nil, err
}

// Get implements keystore.Keystore.
func (v view) Get(name string) (crypto.PrivKey, error) {
	key, _, err := v.find(name)
	return key, err
}

func (v view) find(name string) (crypto.PrivKey, uint64, error) {
	if name == "" {
		return nil, 0, errNoName
	}
	key, revision, err := v.keys.get(v.ctx, v.place(name))
	if err == nil && !v.sees(key) {
		err = state.ErrNotFound
	}
	if errors.Is(err, state.ErrNotFound) {
		return nil, 0, keystore.ErrNoSuchKey // kubo compares with ==
	}
	return key, revision, err
}

// Put implements keystore.Keystore.
func (v view) Put(name string, key crypto.PrivKey) error {
	if name == "" {
		return errNoName
	}
	op, err := v.keys.places.Put(v.place(name), key)
	if err != nil {
		return err
	}
	id, err := peer.IDFromPrivateKey(key)
	if err != nil {
		return err
	}
	err = v.keys.commit(v.ctx, op.IfRevision(0), own(v.ctx, id))
	if errors.Is(err, consensus.ErrConflict) {
		return keystore.ErrKeyExists
	}
	return err
}

// Delete implements keystore.Keystore.
func (v view) Delete(name string) error {
	if name == "" {
		return errNoName
	}
	for {
		key, revision, err := v.find(name)
		if err != nil {
			return err
		}
		forget, err := v.keys.change(v.ctx, key)
		if err != nil {
			return err
		}
		if others, err := v.others(name, key); err != nil || others {
			forget = nil
		} else if err := v.keys.checkUnused(v.ctx, key); err != nil {
			return err
		}
		err = v.keys.commit(v.ctx,
			append(forget, consensus.DelValueOp(v.place(name)).IfRevision(revision))...)
		// On a conflict another peer has changed it, so try again.
		if !errors.Is(err, consensus.ErrConflict) && !errors.Is(err, state.ErrNotFound) {
			return err
		}
	}
}

// others reports whether the same key has another name.
func (v view) others(name string, key crypto.PrivKey) (bool, error) {
	called, err := v.List()
	for _, other := range called {
		if same, _, err := v.find(other); other != name && err == nil && same.Equals(key) {
			return true, nil
		}
	}
	return false, err
}

// List implements keystore.Keystore.
func (v view) List() ([]string, error) {
	values, err := v.keys.values.Values(consensus.WithStale(v.ctx), names)
	if err != nil {
		return nil, err
	}
	who := consensus.OwnerOf(v.ctx)
	called := make([]string, 0, len(values))
	for _, value := range values {
		stored := strings.TrimPrefix(value.Key, names)
		name := strings.TrimPrefix(stored, prefixOf(who.Name))
		switch {
		case who.Apart && (name == selfName || !v.seesAt(value.Key)): // kubo lists self anyway
		case name == selfName:
			called = append(called, stored)
		default:
			called = append(called, name)
		}
	}
	slices.Sort(called)
	return slices.Compact(called), nil
}
