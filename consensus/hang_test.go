package consensus

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/underlay/underlay/consensus/pinset"
)

// While the disk of one peer hangs, the others elect a leader if that was one, and go on. The peer
// returns when its disk does.
func TestHangingDisk(t *testing.T) {
	for name, ofLeader := range map[string]bool{"leader": true, "follower": false} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w, err := newWorld(1, 3, simSabotage{}, func(o *Options) {
					o.CommitTimeout = 20 * time.Second
				})
				if err != nil {
					t.Fatal(err)
				}
				w.commitSome(t, w.peers[0], 1)
				stuck := w.leader()
				if !ofLeader {
					stuck = w.others(stuck)[0]
				}
				stuck.disk.Hang()
				for _, p := range w.others(stuck) {
					began := time.Now()
					ctx, cancel := context.WithTimeout(AsOperator(t.Context()), 10*time.Second)
					_, err := p.up().Commit(ctx, pinset.PinOp(plainPin(0)))
					if err = errors.Join(err, p.up().Barrier(ctx)); err != nil {
						t.Errorf("a healthy peer after %s: %v", time.Since(began), err)
					}
					cancel()
				}
				time.Sleep(hangBeats * w.opts.Heartbeat)
				if s := stuck.up().Status(); s.Leader == stuck.id || !s.Hangs {
					t.Errorf("the peer with the hanging disk reports %+v", s)
				}
				stuck.disk.Thaw()
				w.finish() // all of them read and write again, and have equal states
				if err := errors.Join(w.faults...); err != nil {
					t.Error(err)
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
