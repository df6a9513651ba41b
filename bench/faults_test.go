package bench

import (
	"slices"
	"sync"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/stock"
)

// measureRestart stops a host that is not the leader, pins on another one, and starts it again.
func measureRestart(b *testing.B, s *side, t *table) {
	b.Helper()
	down := (leaderOf(b, s) + 1) % len(s.hosts)
	up := (down + 1) % len(s.hosts)
	cids := inlineCIDs(50)
	s.stop(down)
	for _, cid := range cids {
		if err := s.pin(up, cid); err != nil {
			b.Fatal(err)
		}
	}
	began := time.Now()
	s.start(down)
	s.awaitReady(b, down)
	t.add(s, "restart of one peer until it acknowledges writes, s", "%.2f", true,
		time.Since(began).Seconds())
	for _, cid := range slices.Backward(cids) {
		itest.Eventually(b, settleLimit, func() error { return s.settled(down, "pinned", cid) })
	}
	t.add(s, "restart of one peer until its node has caught up, s", "%.2f", true,
		time.Since(began).Seconds())
}

func leaderOf(b *testing.B, s *side) int {
	b.Helper()
	var leader int
	itest.Eventually(b, time.Minute, func() (err error) {
		leader, err = s.leader()
		return err
	})
	return leader
}

const (
	faultWriters = 4
	faultWrites  = 100 // acknowledged before the leader is killed, and again after it
)

// measureLeaderKill writes through the followers while it kills the leader with SIGKILL, and starts
// the leader again. The figure is the longest time without an acknowledged write.
func measureLeaderKill(b *testing.B, s *side, t *table) {
	b.Helper()
	leader := leaderOf(b, s)
	w := startWriters(s, leader)
	w.awaitMore(b)
	s.kill(leader)
	killed := time.Now()
	w.awaitMore(b)
	t.add(s, "leader killed: longest gap between writes, s", "%.2f", true, w.stop(killed).Seconds())
	s.start(leader)
	s.awaitReady(b, leader)
}

// writers pin through the surviving hosts without a pause, also after errors.
type writers struct {
	group errgroup.Group
	quit  chan struct{}

	mu   sync.Mutex
	acks []time.Time
}

func startWriters(s *side, except int) *writers {
	w := &writers{quit: make(chan struct{})}
	var survivors []int
	for i := range s.hosts {
		if i != except {
			survivors = append(survivors, i)
		}
	}
	for i := range faultWriters {
		host := survivors[i%len(survivors)]
		w.group.Go(func() error { w.write(s, host); return nil })
	}
	return w
}

func (w *writers) write(s *side, host int) {
	for {
		select {
		case <-w.quit:
			return
		default:
		}
		if s.pin(host, inlineCIDs(1)[0]) != nil {
			continue // there is no leader; the gap is measured
		}
		w.mu.Lock()
		w.acks = append(w.acks, time.Now())
		w.mu.Unlock()
	}
}

// awaitMore waits for faultWrites more acknowledgements.
func (w *writers) awaitMore(b *testing.B) {
	b.Helper()
	count := func() int {
		w.mu.Lock()
		defer w.mu.Unlock()
		return len(w.acks)
	}
	enough := count() + faultWrites
	itest.Eventually(b, 2*time.Minute, func() error {
		if count() < enough {
			return stock.ErrNoLeader
		}
		return nil
	})
}

// stop ends the writers and returns the longest time between two acknowledgements, from the last
// one before the kill on.
func (w *writers) stop(killed time.Time) time.Duration {
	close(w.quit)
	_ = w.group.Wait() // the functions return no errors
	slices.SortFunc(w.acks, time.Time.Compare)
	var gap time.Duration
	for i := 1; i < len(w.acks); i++ {
		if w.acks[i].After(killed) {
			gap = max(gap, w.acks[i].Sub(w.acks[i-1]))
		}
	}
	return gap
}
