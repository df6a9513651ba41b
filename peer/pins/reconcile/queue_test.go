package reconcile

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/go-cid"
)

func testCid(n int) cid.Cid {
	return merkledag.NewRawNode([]byte(fmt.Sprintf("block %d", n))).Cid()
}

// mustTake takes a CID that is available at once.
func mustTake(t *testing.T, q *queue, want cid.Cid) {
	t.Helper()
	got, ok := q.pop()
	if !ok || got.cid != want {
		t.Fatalf("took %s, %t; want %s", got.cid, ok, want)
	}
}

func mustBeEmpty(t *testing.T, q *queue) {
	t.Helper()
	if c, ok := q.pop(); ok || q.len() != 0 {
		t.Fatalf("the queue still has %s, length %d", c.cid, q.len())
	}
}

func TestQueueOrder(t *testing.T) {
	a, b, c, d := testCid(1), testCid(2), testCid(3), testCid(4)
	for _, r := range []struct {
		name string
		fill func(*queue)
		want []cid.Cid
	}{
		{"first in, first out", func(q *queue) {
			q.add(a, changed)
			q.add(b, changed)
			q.add(c, changed)
		}, []cid.Cid{a, b, c}},
		{"fresh before scanned", func(q *queue) {
			q.add(a, scanned)
			q.add(b, scanned)
			q.add(c, changed)
			q.add(d, changed)
		}, []cid.Cid{c, d, a, b}},
		{"once, however often added", func(q *queue) {
			q.add(a, changed)
			q.add(b, changed)
			q.add(a, changed)
			q.add(b, scanned)
		}, []cid.Cid{a, b}},
		{"retries last, unless their pins change", func(q *queue) {
			q.add(a, retried)
			q.add(b, retried)
			q.add(c, scanned)
			q.add(b, changed)
		}, []cid.Cid{b, c, a}},
		{"a scan does not delay", func(q *queue) {
			q.add(a, changed)
			q.add(b, changed)
			q.add(a, scanned)
		}, []cid.Cid{a, b}},
	} {
		t.Run(r.name, func(t *testing.T) {
			q := newQueue()
			r.fill(q)
			if q.len() != len(r.want) {
				t.Errorf("length is %d, want %d", q.len(), len(r.want))
			}
			for _, want := range r.want {
				mustTake(t, q, want)
				q.done(want)
			}
			mustBeEmpty(t, q)
		})
	}
}

func TestQueueAddAgainWhileTaken(t *testing.T) {
	q := newQueue()
	a, b := testCid(1), testCid(2)
	q.add(a, changed)
	mustTake(t, q, a)
	q.add(a, changed)
	q.add(a, scanned)
	mustBeEmpty(t, q) // only one worker has it
	q.add(b, scanned)
	q.done(a)
	mustTake(t, q, a) // again, before the results of the scan
	q.done(a)
	mustTake(t, q, b)
	q.done(b)
	mustBeEmpty(t, q)
	q.add(a, changed)
	mustTake(t, q, a)
}

// advance moves the bubble's clock and runs its timers.
func advance(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

func TestQueueAddAfter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := newQueue()
		a, b := testCid(1), testCid(2)
		q.addAfter(a, time.Minute)
		q.addAfter(a, time.Second) // an earlier time is planned already
		advance(30 * time.Second)
		mustBeEmpty(t, q)
		advance(31 * time.Second)
		mustTake(t, q, a)
		q.done(a)

		q.addAfter(b, time.Minute)
		q.add(b, changed) // before its planned time
		mustTake(t, q, b)
		q.done(b)
		advance(2 * time.Minute)
		mustBeEmpty(t, q)
	})
}

func TestQueueClose(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := newQueue()
		a, b, c := testCid(1), testCid(2), testCid(3)
		q.addAfter(a, time.Minute)
		q.add(b, changed)
		mustTake(t, q, b)
		q.add(b, changed)
		q.close()
		q.done(b)
		q.add(c, changed)
		q.addAfter(c, time.Second)
		advance(time.Hour)
		mustBeEmpty(t, q)
	})
}

func TestQueueTakeWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := newQueue()
		ctx, cancel := context.WithCancel(t.Context())
		type took struct {
			c   cid.Cid
			err error
		}
		all := make(chan took, 3)
		for range 3 {
			go func() {
				next, err := q.take(ctx)
				all <- took{next.cid, err}
			}()
		}
		synctest.Wait() // all three wait
		a, b := testCid(1), testCid(2)
		q.add(a, changed)
		q.add(b, scanned)
		got := []string{(<-all).c.String(), (<-all).c.String()}
		want := []string{a.String(), b.String()}
		slices.Sort(got)
		slices.Sort(want)
		if !slices.Equal(got, want) {
			t.Errorf("took %v, want %v", got, want)
		}
		cancel()
		if last := <-all; !errors.Is(last.err, context.Canceled) {
			t.Errorf("the last one got %s, %v", last.c, last.err)
		}
	})
}

// Two additions may leave one token, so the worker that it wakes must wake the next.
func TestQueuePassesTheWakeUpOn(t *testing.T) {
	q := newQueue()
	a, b := testCid(1), testCid(2)
	q.add(a, changed)
	q.add(b, changed)
	<-q.wake
	mustTake(t, q, a)
	select {
	case <-q.wake:
	default:
		t.Error("nobody is woken for the second one")
	}
	mustTake(t, q, b)
	select {
	case <-q.wake:
		t.Error("somebody is woken for nothing")
	default:
	}
}

// No CID is with two workers at once, and none is forgotten: the last round of a CID begins after
// its last addition.
func TestQueueWorkers(t *testing.T) {
	const cids, workers, producers, rounds = 20, 8, 4, 200
	q := newQueue()
	ctx, cancel := context.WithCancel(t.Context())
	var added, seen [cids]atomic.Int64
	var busy [cids]atomic.Bool
	index := make(map[cid.Cid]int)
	for i := range cids {
		index[testCid(i)] = i
	}
	var working, producing sync.WaitGroup
	for range workers {
		working.Go(func() {
			for {
				next, err := q.take(ctx)
				if err != nil {
					return
				}
				c := next.cid
				i := index[c]
				if !busy[i].CompareAndSwap(false, true) {
					t.Errorf("%d is with two workers", i)
				}
				seen[i].Store(added[i].Load())
				busy[i].Store(false)
				q.done(c)
			}
		})
	}
	for p := range producers {
		producing.Go(func() {
			for n := range rounds {
				i := (n*7 + p) % cids
				added[i].Add(1)
				q.add(testCid(i), trigger(n)%triggerCount)
			}
		})
	}
	producing.Wait()
	deadline := time.After(testTimeout)
	tick := time.NewTicker(time.Millisecond)
	defer tick.Stop()
	for i := 0; i < cids; {
		if seen[i].Load() == added[i].Load() {
			i++
			continue
		}
		select {
		case <-tick.C:
		case <-deadline:
			t.Fatalf("CID %d was added %d times, last seen at %d", i, added[i].Load(), seen[i].Load())
		}
	}
	cancel()
	working.Wait()
}

// A promoted CID overtakes all others once, from either list.
func TestQueuePromotes(t *testing.T) {
	q := newQueue()
	defer q.close()
	fresh, found, other := testCid(1), testCid(2), testCid(3)
	q.add(other, changed)
	q.add(fresh, changed)
	q.add(found, scanned)
	q.promote(found)
	q.promote(fresh)
	q.promote(fresh)
	q.promote(testCid(4))
	for _, want := range []cid.Cid{found, fresh, other} {
		got, err := q.take(t.Context())
		if err != nil || got.cid != want {
			t.Fatalf("took %s, %v, want %s", got.cid, err, want)
		}
		q.done(got.cid)
	}
	if n := q.len(); n != 0 {
		t.Errorf("%d left", n)
	}
	q.add(fresh, changed) // it comes round again in the normal order
	if got, err := q.take(t.Context()); err != nil || got.cid != fresh {
		t.Errorf("took %s, %v", got.cid, err)
	}
}

// A request keeps its time while it waits for a worker, so that it cannot overtake later ones.
func TestRequeuedCidKeepsTheTimeOfItsRequest(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q, c := newQueue(), testCid(1)
		q.claim(c)
		q.add(c, changed)
		requested := time.Now()
		time.Sleep(time.Minute) // of the fake clock
		q.add(c, retried)
		q.done(c)
		if got, _ := q.pop(); got.trigger != changed || !got.queued.Equal(requested) {
			t.Errorf("got %+v, want the time %v", got, requested)
		}
	})
}
