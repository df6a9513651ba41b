package spill

import (
	"context"
	"sync"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/internal/request"
)

// hedgeAfter is how long Replicate waits for one member before it asks the next one too.
const hedgeAfter = 250 * time.Millisecond

// Replica is the result of asking one member for a copy.
type Replica struct {
	Member peer.ID
	Err    error // nil if the member holds the content
}

// Replicate makes one of the candidates hold some pins, whose content another member has already.
// It asks them in order, and goes on to the next when one fails or is slow. A candidate fails at
// its first failed pin, or after the timeout without a new block. The results leave out the
// candidates that were not needed.
//
// The caller must not hold the lock of any CID.
func (sp *Spiller) Replicate(ctx context.Context, candidates []peer.ID, pins []clusterapi.Pin,
	timeout time.Duration) (results []Replica) {
	var running sync.WaitGroup
	defer running.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	cmds := make([]command, len(pins))
	for i, pin := range pins {
		cmds[i] = holdCommand(pin, timeout)
		cmds[i].NoGateways = true
	}
	finished := make(chan Replica, len(candidates))
	for next := 0; len(results) < len(candidates); {
		var slow <-chan time.Time
		if next < len(candidates) {
			id := candidates[next]
			running.Go(func() {
				err := request.Run(ctx, func() error { return sp.replicateTo(ctx, id, cmds) })
				finished <- Replica{id, err}
			})
			next++
			slow = time.After(hedgeAfter)
		}
		select {
		case <-slow:
		case r := <-finished:
			results = append(results, r)
			if r.Err == nil {
				return results
			}
		}
	}
	return results
}

// replicateTo sends commands in a session of their own, so that its cancellation releases no other
// content of the spill.
func (sp *Spiller) replicateTo(ctx context.Context, id peer.ID, cmds []command) error {
	s, err := sp.dial(ctx, id)
	if err != nil {
		return err
	}
	for _, cmd := range cmds {
		if _, err := s.call(ctx, cmd); err != nil {
			s.close()
			return err
		}
	}
	sp.mu.Lock()
	defer sp.mu.Unlock()
	if sp.ended {
		s.close()
		return errEnded
	}
	sp.replicas = append(sp.replicas, s)
	return nil
}
