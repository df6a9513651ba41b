package pinset

import (
	"bytes"
	"errors"
	"slices"
	"strings"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"google.golang.org/protobuf/encoding/protowire"
)

// The owner index lets a tenant list its pins without reading those of others. For each account and
// each owner of a claim, it repeats the pin's own key and its keys by date, name and metadata:
//
//	prefixOwners, account or owner, key
//
// It is a background index, see backgroundindex.go. The operator's pins have no keys in it.

func ownerKeyPrefix(owner string) []byte { return appendTerm([]byte(prefixOwners), owner) }

// hasOwnerKeys reports whether the owner index covers an account or an owner. It leaves out the
// operator, and the numerous resources whose pins are only listed together with their account's.
func hasOwnerKeys(name string) bool {
	switch kind, _, _ := strings.Cut(name, " "); kind {
	case "", "cluster", "request", "bucket", "name":
		return false
	}
	return true
}

// ownerKeys returns the sorted keys of a pin in the owner index.
func ownerKeys(p clusterapi.Pin, claims []Claim) (keys [][]byte) {
	var owners []string
	for _, c := range claims {
		for _, name := range []string{c.Owner, c.Account} {
			if hasOwnerKeys(name) {
				owners = append(owners, name)
			}
		}
	}
	if len(owners) == 0 {
		return nil
	}
	slices.Sort(owners)
	shared := append(indexKeys(p), dateKey(p), pinKey(p.Cid))
	for _, owner := range slices.Compact(owners) {
		prefix := ownerKeyPrefix(owner)
		for _, key := range shared {
			keys = append(keys, slices.Concat(prefix, key))
		}
	}
	slices.SortFunc(keys, bytes.Compare)
	return slices.CompactFunc(keys, bytes.Equal) // long names are truncated, and may then be equal
}

// storedOwnerKeys is ownerKeys for a stored pin. It decodes only pins that have such keys.
func storedOwnerKeys(stored []byte) ([][]byte, error) {
	if owned, err := hasIndexedClaim(stored); err != nil || !owned {
		return nil, err
	}
	e, err := decodeStoredEntry(stored)
	return ownerKeys(e.Pin, e.Claims), err
}

func hasIndexedClaim(stored []byte) (found bool, err error) {
	_, data, err := splitStored(stored)
	if err != nil {
		return false, err
	}
	pin := newReader(data)
	err = eachField(pin.Bytes(), func(number protowire.Number, field []byte) error {
		if number != claimsField || found {
			return nil
		}
		claim := newReader(field)
		owner, account := claim.Bytes(), claim.Bytes()
		found = hasOwnerKeys(string(owner)) || hasOwnerKeys(string(account))
		return claim.Err
	})
	return found, errors.Join(err, pin.Err)
}
