package keys

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/ipfs-cluster/ipfs-cluster/state"
	"github.com/ipfs/boxo/keystore"
	"github.com/libp2p/go-libp2p/core/crypto"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
)

// errNoName has the text of kubo's error.
var errNoName = errors.New("key name must be at least one character")

// view is one request's view of the keystore. It reads the applied state of this peer. Kubo's
// interface has no context, so the view keeps one.
type view struct {
	ctx  context.Context // the request's; the view does not outlive it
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
	r, err := v.find(name)
	return r.Value.Private, err
}

// find returns the record of a name. With keystore.ErrNoSuchKey it returns the storage path for a
// new key.
func (v view) find(name string) (records.Record[Key], error) {
	if name == "" {
		return records.Record[Key]{}, errNoName
	}
	path, err := v.path(name)
	if err != nil {
		return records.Record[Key]{}, err
	}
	r, err := v.keys.get(v.ctx, path)
	if err != nil {
		return r, err
	}
	seen, err := v.visible(r)
	if err == nil && !seen {
		return records.Record[Key]{ID: r.ID}, keystore.ErrNoSuchKey // kubo compares with ==
	}
	return r, err
}

// Put implements keystore.Keystore.
func (v view) Put(name string, private crypto.PrivKey) error {
	if name == "" {
		return errNoName
	}
	key, err := keyOf(name, private)
	if err != nil {
		return err
	}
	path, err := v.path(name)
	if err != nil {
		return err
	}
	err = v.keys.commit(v.ctx, v.keys.create(path, key), v.keys.setOwnerOp(v.ctx, key.Name))
	if errors.Is(err, consensus.ErrConflict) {
		return keystore.ErrKeyExists
	}
	return err
}

// Delete implements keystore.Keystore.
func (v view) Delete(name string) error {
	for {
		r, err := v.find(name)
		if err != nil {
			return err
		}
		forget, err := v.release(name, r.Value)
		if err != nil {
			return err
		}
		err = v.keys.commit(v.ctx, append(forget, v.keys.byPath.Delete(r))...)
		// On a conflict another peer has changed it, so try again.
		if !errors.Is(err, consensus.ErrConflict) && !errors.Is(err, state.ErrNotFound) {
			return err
		}
	}
}

// release checks that a key may lose a name. If that is its last name, forget removes its owner
// record.
func (v view) release(name string, key Key) (forget []pinset.Op, err error) {
	forget, err = v.keys.mayChange(v.ctx, key)
	if err != nil {
		return nil, err
	}
	if others, err := v.hasOtherName(name, key); err != nil || others {
		return nil, err
	}
	return forget, v.keys.checkUnused(v.ctx, key)
}

// hasOtherName reports whether the same key has another name.
func (v view) hasOtherName(name string, key Key) (bool, error) {
	names, err := v.List()
	if err != nil {
		return false, err
	}
	for _, other := range names {
		r, err := v.find(other)
		if err != nil && !errors.Is(err, keystore.ErrNoSuchKey) {
			return false, err
		}
		if other != name && r.Value.Name == key.Name {
			return true, nil
		}
	}
	return false, nil
}

// List implements keystore.Keystore.
func (v view) List() ([]string, error) {
	values, err := v.keys.values.Values(consensus.WithStale(v.ctx), keyPrefix)
	if err != nil {
		return nil, err
	}
	who := authz.OwnerOf(v.ctx)
	names := make([]string, 0, len(values))
	for _, value := range values {
		stored := strings.TrimPrefix(value.Key, keyPrefix)
		name := strings.TrimPrefix(stored, prefixOf(who.Name))
		seen := true
		if who.Tenant {
			seen, err = v.visibleAt(value.Key)
			if err != nil {
				return nil, err
			}
		}
		switch {
		case !seen, who.Tenant && name == selfName: // kubo lists self anyway
		case name == selfName:
			names = append(names, stored)
		default:
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return slices.Compact(names), nil
}
