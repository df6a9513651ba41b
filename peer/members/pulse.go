package members

import (
	"context"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/pins/placement"
)

const (
	// pulseInterval is the age of a member's latest greeting at which this peer greets it again.
	pulseInterval = 1500 * time.Millisecond
	// silentAfter is the age at which the member is no longer alive. The connections to a machine that
	// has frozen or lost power stay open much longer.
	silentAfter = 5 * time.Second
)

// Alive reports whether a member answers, or is this peer. Whatever chooses among members, or waits
// for one, asks here.
func (p *Membership) Alive(id peer.ID) bool { return p.presence(id) == placement.Alive }

func (p *Membership) presence(id peer.ID) placement.Presence {
	if id == p.o.Host.ID() {
		return placement.Alive
	}
	if !p.Connected(id) {
		return placement.Away
	}
	if s, _ := p.roster.latest(id); time.Since(s.at) > silentAfter {
		return placement.Silent
	}
	return placement.Alive
}

// pulse greets the connected members until ctx ends. A silent one delays no other.
func (p *Membership) pulse(ctx context.Context) error {
	var running sync.WaitGroup
	defer running.Wait()
	var greeting sync.Map // has the members with an unanswered greeting
	for syncs.Sleep(ctx, pulseInterval/3) {
		members, _ := p.o.Consensus.Peers(ctx) // none outside a cluster
		for _, id := range members {
			s, _ := p.roster.latest(id)
			if id == p.o.Host.ID() || !p.Connected(id) || time.Since(s.at) < pulseInterval {
				continue
			}
			if _, busy := greeting.LoadOrStore(id, true); busy {
				continue
			}
			running.Go(func() {
				defer greeting.Delete(id)
				_, _ = p.greet(ctx, id) // a failure shows as silence; greetMembers deals with its cause
			})
		}
	}
	return nil
}
