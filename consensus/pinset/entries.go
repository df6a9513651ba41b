package pinset

import (
	"context"
	"fmt"

	"github.com/cockroachdb/pebble/v2"
	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
)

// Entry returns a pin with its claims. If c is not pinned, the entry has no claims.
func (s *Store) Entry(ctx context.Context, c clusterapi.Cid) (Entry, error) {
	stored, err := s.lookUp(s.sourceFor(ctx), pinKey(c))
	if err != nil || stored == nil {
		return Entry{Cid: c}, err
	}
	e, err := decodeStoredEntry(stored)
	if err != nil {
		return Entry{Cid: c}, fmt.Errorf("read pin %s: %w", c, err)
	}
	if len(e.Claims) > 0 {
		return e, nil
	}
	counted, err := s.Charges(ctx, c)
	if err != nil {
		return Entry{Cid: c}, err
	}
	return e.withImpliedClaim(counted), nil
}

// Entries returns the first limit entries after a CID, ordered by the bytes of their CIDs. An
// undefined CID is the beginning.
func (s *Store) Entries(ctx context.Context, after clusterapi.Cid, limit int) ([]Entry, error) {
	page, _, err := s.ChargedEntries(ctx, after, limit)
	return page, err
}

// ChargedEntries is Entries, and also returns the result of Charges for each entry.
func (s *Store) ChargedEntries(ctx context.Context, after clusterapi.Cid,
	limit int) (page []Entry, counted [][]StoredCharge, err error) {
	bounds := keysOf(keyPin)
	if after.Defined() {
		bounds.LowerBound = append(pinKey(after), 0) // the smallest key after the given CID's
	}
	page, err = collect(ctx, s, bounds, limit,
		func(_, value []byte) (Entry, error) { return decodeStoredEntry(value) })
	if err == nil && len(page) > 0 {
		counted, err = s.chargesOf(ctx, page)
	}
	if err != nil {
		return nil, nil, fmt.Errorf("read the pins after %s: %w", after, err)
	}
	for i := range page {
		page[i] = page[i].withImpliedClaim(counted[i])
	}
	return page, counted, nil
}

// chargesOf reads the charges of consecutive entries in one pass.
func (s *Store) chargesOf(ctx context.Context, page []Entry) ([][]StoredCharge, error) {
	if err := s.enter(); err != nil {
		return nil, err
	}
	defer s.mu.RUnlock()
	counted := make([][]StoredCharge, len(page))
	bounds := between(chargeKey(page[0].Cid), append(chargeKey(page[len(page)-1].Cid), 0))
	i := 0
	err := s.walkIn(s.sourceFor(ctx), bounds, func(it *pebble.Iterator) (more bool, err error) {
		raw := it.Key()[1:]
		// i stays below len(page), because the iterator's bounds end at the last CID in page.
		for page[i].Cid.KeyString() < string(raw) {
			i++
		}
		if page[i].Cid.KeyString() == string(raw) {
			counted[i], err = decodeStoredCharges(it.Value())
		}
		return true, err
	})
	return counted, err
}

// withImpliedClaim adds a claim to a pin that is stored without any. The claim's owner is the
// account that the pin is charged to, or otherwise the cluster. Builds that predate claims stored
// all pins this way.
func (e Entry) withImpliedClaim(counted []StoredCharge) Entry {
	if len(e.Claims) > 0 {
		return e
	}
	claim := Claim{Pin: e.Pin, Copies: e.impliedCopies}
	if len(counted) > 0 {
		claim.Owner = counted[0].Account
		claim.Account = counted[0].Account
	}
	e.Claims = []Claim{claim}
	e.impliedCopies = UnknownCopies
	return e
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
	e, err := decodeExtensions(data)
	if err != nil {
		return Entry{}, err
	}
	e.Cid = pin.Cid
	e.Pin = pin
	e.Revision = revision
	return e, nil
}
