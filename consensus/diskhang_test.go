package consensus

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/test/testkit/pintest"
)

// While the disk of one peer hangs, the others elect a leader if that was one, and go on. The peer
// returns when its disk does.
func TestHangingDisk(t *testing.T) {
	for name, ofLeader := range map[string]bool{"leader": true, "follower": false} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, 3, func(t *testing.T, w *world) {
				stuck := w.leader()
				if !ofLeader {
					stuck = w.others(stuck)[0]
				}
				stuck.disk.Hang()
				for _, p := range w.others(stuck) {
					began := time.Now()
					ctx, cancel := context.WithTimeout(authz.AsOperator(t.Context()), 10*time.Second)
					_, err := p.up().Commit(ctx, CommitOptions{}, pinset.PinOp(pintest.Plain(0)))
					if err = errors.Join(err, p.up().Barrier(ctx)); err != nil {
						t.Errorf("a healthy peer after %s: %v", time.Since(began), err)
					}
					cancel()
				}
				time.Sleep(hangBeats * w.opts.Heartbeat)
				if s := stuck.up().Status(); s.Leader == stuck.id || !s.DiskHung {
					t.Errorf("the peer with the hanging disk reports %+v", s)
				}
			})
		})
	}
}

// others returns the other peers.
func (w *world) others(than *simPeer) (all []*simPeer) {
	for _, p := range w.peers {
		if p != than {
			all = append(all, p)
		}
	}
	return all
}
