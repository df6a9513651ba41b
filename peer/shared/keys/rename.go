package keys

import (
	"errors"

	"github.com/ipfs/boxo/keystore"
	"github.com/libp2p/go-libp2p/core/crypto"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
)

// ForRename returns the keystore for a command that renames a key. Such a command makes three
// calls: it removes the key with the new name, stores the key under the new name, and removes the
// old name. The last call commits all three in one step.
func (k Keyring) ForRename() Keyring {
	if v, ok := k.Keystore.(view); ok {
		k.Keystore = &renameView{view: v}
	}
	return k
}

// renameView is a view that delays changes until the old name is removed.
type renameView struct {
	view
	overwrites string // the name to take from another key, if any
	to         string // the new name; empty before Put
}

// Delete implements keystore.Keystore. Before Put it marks the name that the key will take. After
// Put it commits the rename.
func (r *renameView) Delete(name string) error {
	if r.to == "" {
		r.overwrites = name
		return nil
	}
	for {
		err := r.rename(name)
		// On a conflict one of the two keys has changed, so try again.
		if !errors.Is(err, consensus.ErrConflict) {
			return err
		}
	}
}

// Put implements keystore.Keystore.
func (r *renameView) Put(name string, _ crypto.PrivKey) error {
	if name == "" {
		return errNoName
	}
	has, err := r.Has(name)
	if err != nil {
		return err
	}
	if has && r.overwrites != name {
		return keystore.ErrKeyExists
	}
	r.to = name
	return nil
}

// rename moves the key called from to its new name.
func (r *renameView) rename(from string) error {
	old, err := r.find(from)
	if err != nil {
		return err
	}
	if _, err := r.keys.mayChange(r.ctx, old.Value); err != nil {
		return err
	}
	var forget []pinset.Op
	next, err := r.find(r.to)
	switch {
	case errors.Is(err, keystore.ErrNoSuchKey):
	case err != nil:
		return err
	case r.overwrites != r.to:
		return keystore.ErrKeyExists
	default:
		forget, err = r.release(r.to, next.Value)
		if err != nil {
			return err
		}
	}
	next.Value = old.Value
	return r.keys.commit(r.ctx, append(forget, r.keys.byPath.Set(next), r.keys.byPath.Delete(old))...)
}
