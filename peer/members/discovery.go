package members

import (
	"context"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/internal/logging"
	"github.com/underlay/underlay/internal/syncs"
)

// The intervals at which a peer asks for the addresses of others: outside a cluster, and as a
// member.
const (
	discoverInterval        = time.Second
	discoverIntervalSettled = 30 * time.Second
)

// Discovery returns the possible addresses of other peers, see package discover.
type Discovery interface {
	// Addrs returns addresses, host:port. With an error it may still return some.
	Addrs(ctx context.Context) ([]string, error)
}

// discover asks for addresses until ctx ends, and keeps a connection to the peer at each. An error
// means that this peer must stop.
func (p *Membership) discover(ctx context.Context) error {
	if p.o.Discovery == nil {
		return nil
	}
	g, ctx := errgroup.WithContext(ctx)
	keeping := make(map[string]context.CancelFunc)
	failures := logging.Throttle{
		Logger: p.o.Logger, Fails: "peer discovery is incomplete; retrying",
		Works: "peer discovery works again",
	}
	for {
		addrs, err := p.o.Discovery.Addrs(ctx)
		if ctx.Err() == nil {
			failures.Note(err)
		}
		if err == nil || len(addrs) > 0 {
			p.setAddrs(addrs, keeping)
		}
		for _, addr := range addrs {
			if keeping[addr] != nil {
				continue
			}
			at, cancel := context.WithCancel(ctx)
			keeping[addr] = cancel
			g.Go(func() error { return p.stayConnected(at, addr) })
		}
		interval := discoverInterval
		if p.o.Consensus.HasState() {
			interval = discoverIntervalSettled
		}
		if !syncs.Sleep(ctx, interval) {
			return g.Wait()
		}
	}
}

// setAddrs forgets the addresses that are no longer listed.
func (p *Membership) setAddrs(addrs []string, keeping map[string]context.CancelFunc) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.addrs = addrs
	p.asked = true
	for addr, cancel := range keeping {
		if !slices.Contains(addrs, addr) {
			cancel()
			delete(keeping, addr)
			delete(p.peers, addr)
		}
	}
}
