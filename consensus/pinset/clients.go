package pinset

import (
	"encoding/binary"
	"fmt"

	"github.com/underlay/underlay/internal/database"
)

const (
	// ClientWindow is how many outcomes are kept for each client. A client must keep its oldest
	// unfinished entry fewer than this many sequence numbers behind its newest entry.
	ClientWindow = 64
	// maxClients bounds the number of clients in a clientTable. Each start of a peer is a new client.
	maxClients = 1024
)

// outcome is the result of applying an entry.
type outcome struct {
	index  uint64 // index of the log entry
	packed []byte // results of the operations
}

// clientTable keeps the outcomes of recent entries, so that an entry proposed twice is applied
// once. It is replicated state, so its content depends only on the log. Only the machine's apply
// goroutine uses it.
type clientTable struct {
	clients map[ClientID]*client
}

type client struct {
	window map[uint64]outcome // outcomes by sequence number
	newest uint64             // highest sequence number in window
	last   uint64             // highest log index in window
}

type entryStatus byte

const (
	entryFresh     entryStatus = iota // the entry is new, and must be applied
	entryRepeated                     // the entry was applied before, and its outcome is known
	entryForgotten                    // the entry is too old to tell whether it was applied
)

func newClientTable() *clientTable {
	return &clientTable{clients: make(map[ClientID]*client)}
}

func (t *clientTable) lookup(id ClientID, seq uint64) (outcome, entryStatus) {
	c := t.clients[id]
	if c == nil {
		return outcome{}, entryFresh
	}
	if o, ok := c.window[seq]; ok {
		return o, entryRepeated
	}
	if OutsideWindow(c.newest, seq) {
		return outcome{}, entryForgotten
	}
	return outcome{}, entryFresh
}

// OutsideWindow reports whether the sequence number seq is at least ClientWindow behind a client's
// newest one. The machine no longer keeps the outcome of such an entry.
func OutsideWindow(newest, seq uint64) bool {
	return newest >= ClientWindow && seq <= newest-ClientWindow
}

// add records an outcome in memory only.
func (t *clientTable) add(id ClientID, seq uint64, o outcome) *client {
	c := t.clients[id]
	if c == nil {
		c = &client{window: make(map[uint64]outcome)}
		t.clients[id] = c
	}
	c.window[seq] = o
	c.newest = max(c.newest, seq)
	c.last = max(c.last, o.index)
	return c
}

// load decodes a stored outcome and adds it to the table.
func (t *clientTable) load(key, value []byte) error {
	id, seq, err := decodeOutcomeKey(key)
	if err != nil {
		return err
	}
	o, err := decodeOutcome(value)
	if err != nil {
		return err
	}
	t.add(id, seq, o)
	return nil
}

// record stores the outcome of a newly applied entry and drops expired ones, in memory and in b.
func (t *clientTable) record(b database.Batch, id ClientID, seq uint64, o outcome) error {
	c := t.add(id, seq, o)
	if err := b.Set(outcomeKey(id, seq), encodeOutcome(o), nil); err != nil {
		return err
	}
	for s := range c.window {
		if !OutsideWindow(c.newest, s) {
			continue
		}
		delete(c.window, s)
		if err := b.Delete(outcomeKey(id, s), nil); err != nil {
			return err
		}
	}
	if len(t.clients) > maxClients {
		return t.evict(b)
	}
	return nil
}

// evict drops the client whose latest entry is the oldest. Log indexes are
// unique, so every peer picks the same one.
func (t *clientTable) evict(b database.Batch) error {
	var victim ClientID
	oldest := ^uint64(0)
	for id, c := range t.clients {
		if c.last < oldest {
			victim = id
			oldest = c.last
		}
	}
	for seq := range t.clients[victim].window {
		if err := b.Delete(outcomeKey(victim, seq), nil); err != nil {
			return err
		}
	}
	delete(t.clients, victim)
	return nil
}

// latest returns the client, sequence number and log index of the newest entry in the table. The
// index is 0 if the table is empty.
func (t *clientTable) latest() (id ClientID, seq, index uint64) {
	for of, c := range t.clients {
		if c.last <= index {
			continue
		}
		for s, o := range c.window {
			if o.index == c.last {
				id = of
				seq = s
				index = c.last
			}
		}
	}
	return id, seq, index
}

// has reports whether the table has recorded the outcome of a log entry. It also returns true if
// that outcome may have been dropped since.
func (t *clientTable) has(id ClientID, seq, index uint64) bool {
	switch o, v := t.lookup(id, seq); {
	case v == entryRepeated:
		return o.index == index
	case v == entryForgotten:
		return true
	case t.clients[id] != nil || len(t.clients) < maxClients:
		return false
	}
	// The table is full and is missing the client. The client can have been evicted only if every
	// remaining client has a log entry at or after index.
	for _, c := range t.clients {
		if c.last < index {
			return false
		}
	}
	return true
}

func outcomeKey(id ClientID, seq uint64) []byte {
	k := append(make([]byte, 0, 1+clientIDLen+8), keyOutcome)
	return binary.BigEndian.AppendUint64(append(k, id[:]...), seq)
}

func decodeOutcomeKey(k []byte) (id ClientID, seq uint64, err error) {
	if len(k) != 1+clientIDLen+8 {
		return id, 0, fmt.Errorf("%w: outcome key of %d bytes", ErrCorrupt, len(k))
	}
	copy(id[:], k[1:])
	return id, binary.BigEndian.Uint64(k[1+clientIDLen:]), nil
}

func encodeOutcome(o outcome) []byte {
	return append(binary.AppendUvarint(nil, o.index), o.packed...)
}

func decodeOutcome(b []byte) (outcome, error) {
	r := newReader(b)
	o := outcome{index: r.Uvarint()}
	if r.Err != nil {
		return outcome{}, fmt.Errorf("decode outcome: %w", r.Err)
	}
	o.packed = append([]byte(nil), r.Rest...)
	return o, nil
}
