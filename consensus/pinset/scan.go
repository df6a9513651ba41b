package pinset

import (
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2"
	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/internal/loops"
)

// Query selects pins that meet all conditions that are set. The zero value selects all. Pins are
// ordered by CID bytes by default, by name with NamePrefix or ByName, by metadata value with
// MetaKey, and by modification time with ByDate.
type Query struct {
	// NamePrefix is a prefix of the name.
	NamePrefix string
	// MetaKey is a key that the metadata must have. MetaValue is its value; empty: any.
	MetaKey, MetaValue string
	// ByName selects only the pins that have a name, and orders them by it.
	ByName bool
	// ByDate orders by modification time, unless the query selects by name or metadata.
	ByDate bool
	// Backward reverses the order.
	Backward bool
	// After is the cursor returned by an earlier scan of the same query, in either direction. The scan
	// resumes there.
	After string
	// Limit is the maximum number of pins; 0 or less: no limit.
	Limit int
}

// keyPrefix returns the common prefix of all keys that the query reads.
func (q Query) keyPrefix() []byte {
	switch {
	case q.MetaKey != "":
		b := appendTerm([]byte{keyMetadata}, q.MetaKey)
		if q.MetaValue != "" {
			b = appendTerm(b, q.MetaValue)
		}
		return b
	case q.NamePrefix != "", q.ByName:
		return appendText([]byte{keyName}, q.NamePrefix)
	case q.ByDate:
		return []byte{keyDate}
	default:
		return []byte{keyPin}
	}
}

// selects reports whether a pin meets the query's conditions. The index alone cannot tell, because
// it truncates texts and covers only one condition.
func (q Query) selects(p clusterapi.Pin) bool {
	if !strings.HasPrefix(p.Name, q.NamePrefix) {
		return false
	}
	if q.MetaKey == "" {
		return true
	}
	v, ok := p.Metadata[q.MetaKey]
	return ok && (q.MetaValue == "" || v == q.MetaValue)
}

// CursorAfter returns the cursor that continues a scan of q after p, one of its pins.
func (q Query) CursorAfter(p clusterapi.Pin) string {
	key := []byte{keyPin}
	switch {
	case q.MetaKey != "":
		key = appendTerm(appendTerm([]byte{keyMetadata}, q.MetaKey), p.Metadata[q.MetaKey])
	case q.NamePrefix != "", q.ByName:
		key = appendTerm([]byte{keyName}, p.Name)
	case q.ByDate:
		return base64.RawURLEncoding.EncodeToString(dateKey(p))
	}
	return base64.RawURLEncoding.EncodeToString(append(key, p.Cid.KeyString()...))
}

func decodeCursor(cursor string) ([]byte, error) {
	return base64.RawURLEncoding.DecodeString(cursor)
}

// bounds returns the range of keys to read.
func (q Query) bounds() (*pebble.IterOptions, error) {
	lower := q.keyPrefix()
	upper := bytes.Clone(lower)
	for upper[len(upper)-1] == 0xff {
		// The key never becomes empty, because its first byte is a letter.
		upper = upper[:len(upper)-1]
	}
	upper[len(upper)-1]++
	if q.After != "" {
		after, err := decodeCursor(q.After)
		if err != nil || !bytes.HasPrefix(after, lower) {
			return nil, fmt.Errorf("%w: cursor %q belongs to another query", ErrInvalid, q.After)
		}
		if q.Backward {
			upper = after
		} else {
			lower = append(after, 0) // the smallest key after the cursor
		}
	}
	return between(lower, upper), nil
}

// Scan calls f with each pin that q selects, from a consistent view. It holds one pin in memory at
// a time. It stops with f's error when f fails. The cursor next resumes the scan after the last pin
// that f accepted, and is empty at the end. It stays valid when the pinset changes: pins that
// remain are returned once. f must not close the state. Other errors match ErrInvalid, ErrClosed or
// ErrCorrupt, or come from ctx or the disk.
func (s *Store) Scan(ctx context.Context, q Query,
	f func(clusterapi.Pin) error) (next string, err error) {
	return s.scan(ctx, q, nil, f)
}

// scan is Scan with the pins as an OwnerView shows them. With a nil view they are as stored.
func (s *Store) scan(ctx context.Context, q Query, view *OwnerView,
	f func(clusterapi.Pin) error) (next string, err error) {
	bounds, err := q.bounds()
	if err != nil {
		return "", fmt.Errorf("scan pins: %w", err)
	}
	if err := s.enter(); err != nil {
		return "", err
	}
	defer s.mu.RUnlock()
	pins, err := s.sourceFor(ctx).NewIter(nil)
	if err != nil {
		return "", fmt.Errorf("scan pins: %w", err)
	}
	c := cursor{Store: s, view: view, pins: pins, byCid: q.keyPrefix()[0] == keyPin}
	err = c.openRanges(bounds)
	if err == nil {
		next, err = c.run(ctx, q, f)
	}
	if err = errors.Join(err, c.close()); err != nil {
		return next, fmt.Errorf("scan pins: %w", err)
	}
	return next, nil
}

// cursor is one scan in progress.
type cursor struct {
	*Store
	view   *OwnerView
	ranges []keyRange       // the ranges that the scan merges
	pins   *pebble.Iterator // looks up the pins of index keys
	byCid  bool             // the order is that of the pins' own keys
}

// keyRange iterates over a range of the pins or of an index.
type keyRange struct {
	*pebble.Iterator
	prefix   int  // the number of leading key bytes that the scan ignores
	ofClaims bool // the keys are those of the viewer's claims, and not those of their pins
}

func (r keyRange) key() []byte { return r.Key()[r.prefix:] }

// openRanges opens the range of the pins' keys, in the owner index if that serves the viewer. For
// an OwnerView it adds the range of the index keys of its owner's claims.
func (c *cursor) openRanges(bounds *pebble.IterOptions) error {
	var prefix []byte
	if c.view != nil && c.view.fitsOwnerIndex() {
		complete, err := isBuilt(c.pins, keyBuilt)
		if err != nil {
			return err
		}
		if complete {
			prefix = ownerKeyPrefix(c.view.Owner)
		}
	}
	c.pins.SetBounds([]byte{keyPin}, []byte{keyPin + 1})
	if err := c.openRange(prefix, bounds, false); err != nil || c.view == nil || c.byCid {
		return err
	}
	return c.openRange(claimKeyPrefix(c.view.Owner), bounds, true)
}

func (c *cursor) openRange(prefix []byte, bounds *pebble.IterOptions, ofClaims bool) error {
	// A cloned iterator sees the same state as the original, so all ranges are consistent.
	it, err := c.pins.Clone(pebble.CloneOptions{IterOptions: between(
		slices.Concat(prefix, bounds.LowerBound), slices.Concat(prefix, bounds.UpperBound))})
	if err == nil {
		c.ranges = append(c.ranges, keyRange{it, len(prefix), ofClaims})
	}
	return err
}

func (c *cursor) close() (err error) {
	for _, r := range c.ranges {
		err = errors.Join(err, r.Close())
	}
	return errors.Join(err, c.pins.Close())
}

func (c *cursor) run(ctx context.Context, q Query,
	f func(clusterapi.Pin) error) (next string, err error) {
	var last []byte // the key of the last pin that f accepted
	here := func(err error) (string, error) {
		if last == nil {
			return q.After, err
		}
		return base64.RawURLEncoding.EncodeToString(last), err
	}
	first, following := (*pebble.Iterator).First, (*pebble.Iterator).Next
	if q.Backward {
		first, following = (*pebble.Iterator).Last, (*pebble.Iterator).Prev
	}
	for _, r := range c.ranges {
		first(r.Iterator)
	}
	taken, loop := 0, loops.Of(ctx)
	for r := c.nearest(q.Backward); r != nil; r = c.nearest(q.Backward) {
		if err := c.interrupted(ctx); err != nil {
			return here(err)
		}
		if q.Limit > 0 && taken == q.Limit {
			return here(nil)
		}
		loop.Advance()
		p, found, err := c.pin(r)
		if err == nil && found && q.selects(p) {
			if err = f(p); err == nil {
				taken++
				last = append(last[:0], r.key()...)
			}
		}
		if err != nil {
			return here(err)
		}
		following(r.Iterator)
	}
	for _, r := range c.ranges {
		if err := r.Error(); err != nil {
			return here(err)
		}
	}
	return "", nil
}

// nearest returns the range with the next key, or nil when all are exhausted.
func (c *cursor) nearest(backward bool) (next *keyRange) {
	for i := range c.ranges {
		r := &c.ranges[i]
		if r.Valid() && (next == nil || bytes.Compare(r.key(), next.key()) < 0 != backward) {
			next = r
		}
	}
	return next
}

func (s *Store) interrupted(ctx context.Context) error {
	select {
	case <-s.closing:
		return ErrClosed
	default:
		return ctx.Err()
	}
}

// pin reads the pin at the current key of a range. found is false if the viewer may not see the
// pin. It is also false for a duplicate: a pin may be indexed both for itself and for the viewer's
// claim, and the scan returns it under only one of those keys.
func (c *cursor) pin(r *keyRange) (p clusterapi.Pin, found bool, err error) {
	stored := r.Iterator
	if !c.byCid || r.prefix > 0 {
		raw, err := indexedCid(r.key())
		if err != nil {
			return p, false, err
		}
		stored = c.pins
		key := append([]byte{keyPin}, raw...)
		if !stored.SeekGE(key) || !bytes.Equal(stored.Key(), key) {
			if err := stored.Error(); err != nil {
				return p, false, err
			}
			return p, false, fmt.Errorf("%w: the index has a missing pin, %x", ErrCorrupt, raw)
		}
	}
	if c.view == nil {
		p, err = decodeStored(stored.Value())
		return p, true, err
	}
	e, err := decodeStoredEntry(stored.Value())
	if err != nil || !c.view.Sees(e) || !c.byCid && c.view.hasOwnClaim(e) != r.ofClaims {
		return p, false, err
	}
	p = c.view.visiblePin(e)
	if by := r.key()[0]; len(e.Claims) > 1 && (by == keyName || by == keyMetadata) {
		// Skip a key whose name or metadata is hidden from the viewer, because the cursor would reveal
		// that text.
		_, found = slices.BinarySearchFunc(indexKeys(p), r.key(), bytes.Compare)
		return p, found, nil
	}
	return p, true, nil
}
