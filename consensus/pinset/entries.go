package pinset

import (
	"context"
	"fmt"

	"github.com/ipfs-cluster/ipfs-cluster/api"
)

// Entry returns a pin with its claims; without a pin there are none.
func (s *Store) Entry(_ context.Context, c api.Cid) (Entry, error) {
	stored, err := s.lookUp(pinKey(c))
	if err != nil || stored == nil {
		return Entry{Cid: c}, err
	}
	e, err := decodeStoredEntry(stored)
	if err != nil {
		return Entry{Cid: c}, fmt.Errorf("read pin %s: %w", c, err)
	}
	return s.withImpliedClaim(e)
}

// Entries returns the first limit entries after a CID, ordered by the bytes of their CIDs. An
// undefined CID is the beginning.
func (s *Store) Entries(ctx context.Context, after api.Cid, limit int) ([]Entry, error) {
	bounds := keysOf(keyPin)
	if after.Defined() {
		bounds.LowerBound = append(pinKey(after), 0) // the next possible key
	}
	page, err := collect(ctx, s, bounds, limit,
		func(_, value []byte) (Entry, error) { return decodeStoredEntry(value) })
	if err != nil {
		return nil, fmt.Errorf("read the pins after %s: %w", after, err)
	}
	for i, e := range page {
		page[i], err = s.withImpliedClaim(e)
		if err != nil {
			return nil, err
		}
	}
	return page, nil
}

// withImpliedClaim gives a pin that is stored without claims one. Its owner is the account that the
// pin is charged to, or otherwise the cluster. Builds that predate claims stored all pins this way.
func (s *Store) withImpliedClaim(e Entry) (Entry, error) {
	if len(e.Claims) > 0 {
		return e, nil
	}
	counted, err := s.Counted(e.Cid)
	if err != nil {
		return Entry{Cid: e.Cid}, err
	}
	claim := Claim{Pin: e.Pin, Copies: e.implied}
	if len(counted) > 0 {
		claim.Owner = counted[0].Account
		claim.Account = counted[0].Account
	}
	e.Claims = []Claim{claim}
	e.implied = UnknownCopies
	return e, nil
}

// decodeStoredEntry decodes a stored pin. If the pin names no claims, Claims is empty.
func decodeStoredEntry(stored []byte) (Entry, error) {
	revision, data, err := splitStored(stored)
	if err != nil {
		return Entry{}, err
	}
	pin, err := decodePin(data)
	if err != nil {
		return Entry{}, err
	}
	e, err := decodeAdditions(data)
	if err != nil {
		return Entry{}, err
	}
	e.Cid = pin.Cid
	e.Pin = pin
	e.Revision = revision
	return e, nil
}
