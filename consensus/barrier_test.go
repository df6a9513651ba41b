package consensus

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// A barrier that waits behind another one ends at its own timeout, not after a second round.
func TestQueuedBarrierKeepsItsTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const limit = 2 * time.Second
		m := openPeersOn(t, simulatedHosts(t, 1), func(o *Options) { o.CommitTimeout = limit }).peers[0]
		var all sync.WaitGroup
		for range 4 {
			all.Go(func() {
				for range 2 { // the second ones wait behind running rounds
					began := time.Now()
					if err := m.Barrier(t.Context()); !errors.Is(err, ErrNoLeader) {
						t.Errorf("barrier: %v", err)
					}
					if took := time.Since(began); took > limit*3/2 {
						t.Errorf("a barrier took %s", took)
					}
				}
			})
		}
		all.Wait()
	})
}

// A caller with a shorter timeout learns the cause too.
func TestBarrierReportsMissingLeader(t *testing.T) {
	m := openPeers(t, 1, func(*Options) {}).peers[0]
	ctx, cancel := context.WithTimeout(AsOperator(t.Context()), 50*time.Millisecond)
	defer cancel()
	if err := m.Barrier(ctx); !errors.Is(err, ErrNoLeader) ||
		!errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("barrier: %v", err)
	}
}
