package itest

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"
)

// gone is the value of a key that does not exist.
const gone = ""

// ledger records the values that clients write, by key. Its invariant is that of most workloads: a
// peer returns the latest acknowledged value of a key, or a later one, because a request may take
// effect without an acknowledgement.
type ledger struct {
	*clients
	read reader
	keys map[string]*writeHistory
}

// reader returns the values of keys on a peer.
type reader func(p *Peer, keys []string) (map[string]string, error)

// writeHistory has the values of a key in the order of their requests. The first one is gone.
type writeHistory struct {
	values []string
	acked  int // index of the latest acknowledged value
}

func newLedger(t testing.TB, batch int, read reader) *ledger {
	return &ledger{clients: newClients(t, batch), read: read, keys: make(map[string]*writeHistory)}
}

// oneByOne returns a reader that makes a request for each key.
func oneByOne(read func(p *Peer, key string) (string, error)) reader {
	return func(p *Peer, keys []string) (values map[string]string, err error) {
		values = make(map[string]string)
		for _, key := range keys {
			if values[key], err = read(p, key); err != nil {
				return nil, fmt.Errorf("read %s on %s: %w", key, p.Name, err)
			}
		}
		return values, nil
	}
}

// of returns the record of a key. The caller holds the lock.
func (l *ledger) of(key string) *writeHistory {
	if l.keys[key] == nil {
		l.keys[key] = &writeHistory{values: []string{gone}}
	}
	return l.keys[key]
}

// watch adds a key that must be gone until a client writes it.
func (l *ledger) watch(key string) { l.possible(key) }

// attempt records that a key may get a value, and ack that it has got it. Clients that write
// different values to one key do not call ack, because the order of their writes is unknown.
func (l *ledger) attempt(key, value string) (ack func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	w := l.of(key)
	n := len(w.values)
	w.values = append(w.values, value)
	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		w.acked = n
	}
}

// write records a request that gives a key a value.
func (l *ledger) write(key, value string, request func() error) error {
	ack := l.attempt(key, value)
	err := request()
	if err == nil {
		ack()
	}
	return err
}

// possible returns the values that a key may have.
func (l *ledger) possible(key string) []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	w := l.of(key)
	return w.values[w.acked:]
}

// ackedKeys returns the number of keys with an acknowledged write. The caller holds the lock.
func (l *ledger) ackedKeys() (n int) {
	for _, w := range l.keys {
		n += min(w.acked, 1)
	}
	return n
}

func (l *ledger) allKeys() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Sorted(maps.Keys(l.keys))
}

// check reads keys on a peer while the clients may continue. A wrong value fails the test. The
// result is the error of the read.
func (l *ledger) check(p *Peer, keys ...string) error {
	l.t.Helper()
	acked := make(map[string]int) // before the read
	for _, key := range keys {
		acked[key] = l.locked(func() int { return l.of(key).acked })
	}
	got, err := l.read(p, keys)
	if err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for key, first := range acked {
		if want := l.keys[key].values[first:]; !slices.Contains(want, got[key]) {
			l.t.Errorf("%s on %s is %q, want one of %q", key, p.Name, got[key], want)
		}
	}
	return nil
}

// expect checks all keys on the peers. A read that fails is repeated until limit.
func (l *ledger) expect(limit time.Duration, peers ...*Peer) {
	l.t.Helper()
	keys := l.allKeys()
	for _, p := range peers {
		Eventually(l.t, limit, func() error { return l.check(p, keys...) })
	}
}

// errorCounter counts the errors of a test instead of failing it.
type errorCounter struct {
	testing.TB
	n int
}

func (c *errorCounter) Errorf(string, ...any) { c.n++ }

// Tests the ledger itself, because one that accepts every value would prove nothing.
func TestLedger(t *testing.T) {
	for value, want := range map[string]int{gone: 1, "replaced": 1, "acknowledged": 0, "uncertain": 0,
		"never written": 1} {
		got := &errorCounter{TB: t}
		l := newLedger(got, 0, oneByOne(func(*Peer, string) (string, error) { return value, nil }))
		l.attempt("key", "replaced")()
		l.attempt("key", "acknowledged")()
		l.attempt("key", "uncertain")
		if l.expect(0, new(Peer)); got.n != want {
			t.Errorf("the value %q leads to %d errors, want %d", value, got.n, want)
		}
	}
}
