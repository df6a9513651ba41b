package pinset

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2"
	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
)

// Each peer stores the events that it has applied:
//
//	'h', index and count of the position (8 bytes each, big endian)
//
// The value holds kind, time, CID, name and account. Source and account changes follow, unless a
// release before 0.3 wrote it. Events are not in snapshots: a peer that received one has only later
// events.
const (
	// minEvents is the minimum number of events kept. Once there are more than minEvents+eventSlack,
	// the oldest are removed in one step.
	minEvents  = 1_000_000
	eventSlack = minEvents / 16
	// maxEventName is the length in bytes to which a pin's name is truncated in a stored event.
	maxEventName = 255
)

// ByKey is the reserved key with which a call records who has caused its events. The call starts
// with up to three operations that set this key. Their data become Event.By, Event.Source and
// Event.Detail, in that order. The stored value has no effect afterwards.
const ByKey = "by"

// detailMark is the last byte of a stored Event.Detail. The detail is encoded like an AccountChange
// of the account ByKey, which never exists, so that releases before 0.4 still decode the event.
// An empty detail before it means Event.Folded; release 0.6 reads only the last one.
const detailMark = 2

func eventKey(p Position) []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64([]byte{keyEvent}, p.Index),
		p.Count)
}

func (e Event) encode() []byte {
	b := binary.AppendUvarint([]byte{byte(e.Kind)}, uint64(max(0, e.Time.UnixMicro())))
	short := func(name string) []byte {
		return []byte(strings.ToValidUTF8(name[:min(len(name), maxEventName)], ""))
	}
	b = appendBytes(appendBytes(b, e.Cid.Bytes()), short(e.Name))
	b = appendBytes(appendBytes(b, []byte(e.By)), []byte(e.Source))
	for _, s := range e.Accounts {
		b = append(appendBytes(appendBytes(b, []byte(s.Account)), short(s.Name)), 0)
		if s.Gone {
			b[len(b)-1] = 1
		}
	}
	if e.Folded {
		b = appendDetail(b, "")
	}
	if e.Detail != "" {
		b = appendDetail(b, e.Detail)
	}
	return b
}

func appendDetail(b []byte, detail string) []byte {
	return append(appendBytes(appendBytes(b, []byte(ByKey)), []byte(detail)), detailMark)
}

func decodeEvent(key, value []byte) (e Event, err error) {
	r := newReader(append([]byte(nil), value...))
	kind := r.Take(1)
	e.Time = time.UnixMicro(int64(min(r.Uvarint(), math.MaxInt64))).UTC()
	raw := r.Bytes()
	e.Name = string(r.Bytes())
	e.By = string(r.Bytes())
	if len(r.Rest) > 0 {
		e.Source = string(r.Bytes())
	}
	for r.Err == nil && len(r.Rest) > 0 {
		account := string(r.Bytes())
		text := string(r.Bytes())
		mark := r.Uvarint()
		if mark == detailMark {
			e.Detail, e.Folded = text, e.Folded || text == ""
		} else {
			e.Accounts = append(e.Accounts, AccountChange{Account: account, Name: text, Gone: mark == 1})
		}
	}
	if err = r.End(); err == nil && len(key) != 17 {
		err = fmt.Errorf("%w: key of %d bytes", ErrCorrupt, len(key))
	}
	if err == nil {
		e.Kind = OpKind(kind[0])
		e.At = Position{binary.BigEndian.Uint64(key[1:]),
			binary.BigEndian.Uint64(key[9:])}
		e.Cid, err = clusterapi.CastCid(raw)
	}
	if err != nil {
		return e, fmt.Errorf("decode event: %w", err)
	}
	return e, nil
}

// storeEvents stores events in the current batch, and removes the oldest if there are too many.
func (a *batchApplier) storeEvents(events []Event) error {
	for _, e := range events {
		if err := a.batch.Set(eventKey(e.At), e.encode(), nil); err != nil {
			return err
		}
	}
	a.storedEvents += uint64(len(events))
	if a.storedEvents <= minEvents+eventSlack {
		return nil
	}
	var last []byte
	if err := a.walk(keysOf(keyEvent), func(it *pebble.Iterator) (bool, error) {
		last = append(last[:0], it.Key()...)
		a.storedEvents--
		return a.storedEvents > minEvents, nil
	}); err != nil || last == nil {
		return err
	}
	if err := a.batch.Set([]byte(metaFloor), last[1:9], nil); err != nil {
		return err
	}
	return a.batch.DeleteRange([]byte{keyEvent}, append(last, 0), nil)
}

// EventsAfter returns up to limit stored events after a position, or ErrCompacted.
func (s *Store) EventsAfter(ctx context.Context, p Position, limit int) ([]Event, error) {
	oldest, err := s.OldestEvent()
	if err != nil {
		return nil, err
	}
	if p.Index < oldest.Index {
		return nil, ErrCompacted
	}
	return collect(ctx, s, between(append(eventKey(p), 0), []byte{keyEvent + 1}), limit, decodeEvent)
}

// OldestEvent returns the position at which this peer's history begins. All later events are
// stored.
func (s *Store) OldestEvent() (Position, error) {
	floor, err := s.counter(s.db, metaFloor)
	if err != nil {
		return Position{}, err
	}
	return EndOf(floor), nil
}

// EventsBefore calls f with the stored events from before a time, latest first, until f returns
// false. The zero time selects all.
func (s *Store) EventsBefore(ctx context.Context, until time.Time,
	f func(Event) bool) (err error) {
	if err := s.enter(); err != nil {
		return err
	}
	defer s.mu.RUnlock()
	it, err := s.db.NewIter(keysOf(keyEvent))
	if err != nil {
		return fmt.Errorf("read events: %w", err)
	}
	defer func() { err = errors.Join(err, it.Close()) }()
	end, err := entryAt(it, until)
	if err != nil {
		return err
	}
	for it.SeekLT(eventKey(Position{Index: end})); it.Valid(); it.Prev() {
		if err := s.interrupted(ctx); err != nil {
			return err
		}
		e, err := decodeEvent(it.Key(), it.Value())
		if err != nil {
			return err
		}
		if !f(e) {
			break
		}
	}
	return it.Error()
}

// entryAt returns the index of the first log entry whose events are at or after a time. It uses a
// binary search, because the times of events grow with their indexes.
func entryAt(it *pebble.Iterator, at time.Time) (index uint64, err error) {
	low, high := uint64(0), uint64(0)
	if it.Last() {
		high = binary.BigEndian.Uint64(it.Key()[1:]) + 1
	}
	if at.IsZero() {
		low = high
	}
	for low < high {
		middle := low + (high-low)/2
		if !it.SeekGE(eventKey(Position{Index: middle})) {
			high = middle
			continue
		}
		e, err := decodeEvent(it.Key(), it.Value())
		if err != nil {
			return 0, err
		}
		if e.Time.Before(at) {
			low = e.At.Index + 1
		} else {
			high = middle
		}
	}
	return low, it.Error()
}
