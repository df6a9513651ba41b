package keys

import (
	"context"
	"fmt"
	"net/http"
	"strings"

	"github.com/ipfs/boxo/ipns"

	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/peer/restore"
)

// RestoreRules implements restore.RuleProvider. It only names the keys.
func (*Keys) RestoreRules(context.Context, restore.Source) (restore.Rules, error) {
	return restore.DescribeOnly(func(key string, _ []byte) (kind, name string) {
		if strings.HasPrefix(key, ownerPrefix) {
			return "", ""
		}
		return "keys", keyNameAt(key)
	}, space.Key, space.Self, space.NameOwner), nil
}

// Values returns the keys of the values that store a key and its owner.
func (k Key) Values() []string {
	if k.Private == nil {
		return []string{ownerPath(k.Name)}
	}
	return []string{ownerPath(k.Name), pathOf(k.KeyName)}
}

func ownerPath(name ipns.Name) string { return ownerPrefix + name.Peer().String() }

// InBackup returns the owner of a name in a backup, and the keys of the values that bring its
// key and owner back. It refuses a key whose storage path has another key by now.
func (k *Keys) InBackup(ctx context.Context, from restore.Source,
	name ipns.Name) (account string, values []string, err error) {
	found := Key{Name: name}
	look := func(path string, data []byte) (err error) {
		if path == ownerPath(name) {
			account, err = k.owners.Codec.Decode(data)
			return err
		}
		if plain, err := from.Unseal(path, data); err == nil { // others are not the name's key
			if key, err := k.byPath.Codec.Decode(plain); err == nil && key.Name == name {
				found = Key{KeyName: keyNameAt(path), Name: name, Private: key.Private}
			}
		}
		return nil
	}
	if err := from.Values([]string{space.Key, space.NameOwner}, look); err != nil {
		return "", nil, err
	}
	here, err := k.All(ctx)
	if err != nil || here[name].Private != nil {
		return account, []string{ownerPath(name)}, err
	}
	if found.Private == nil { // this reads much more of the file
		if err := from.Values([]string{space.Self}, look); err != nil {
			return "", nil, err
		}
	}
	other, err := k.ByName(ctx, found.KeyName)
	if err == nil && found.Private != nil && other.Private != nil {
		err = httperr.With(http.StatusConflict, fmt.Errorf("the name needs its key %s, and another key "+
			"is called so now; rename that one with \"ipfs key rename\"", found.KeyName))
	}
	return account, found.Values(), err
}
