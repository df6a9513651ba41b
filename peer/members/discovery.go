package members

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"

	"github.com/underlay/underlay/internal/logging"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/peer/link"
)

// This file finds out which peer is at each address. The loops of follow.go then greet these peers.

// Discovery runs often while this peer looks for its cluster, and less often otherwise.
const (
	discoverInterval        = time.Second
	discoverIntervalSettled = 30 * time.Second
)

var errNotConnected = errors.New("not connected")

// Discovery returns the possible addresses of other peers, see package discover.
type Discovery interface {
	// Addrs returns addresses, host:port. With an error it may still return some.
	Addrs(ctx context.Context) ([]string, error)
}

// handshake is the result of the latest attempt to identify the peer at an address.
type handshake struct {
	// id is the peer that last answered at the address. It is empty until a handshake has succeeded.
	id  peer.ID
	err error
}

// addresses has the latest result of discovery. Any goroutine may call its methods.
type addresses struct {
	mu sync.Mutex
	// handshakes has an entry for each discovered host:port. It is nil until discovery has a result.
	handshakes map[string]handshake
}

// replace sets the list of discovered addresses. Addresses that stay listed keep their handshakes.
func (a *addresses) replace(addrs []string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	listed := make(map[string]handshake, len(addrs))
	for _, addr := range addrs {
		listed[addr] = a.handshakes[addr]
	}
	a.handshakes = listed
}

// store records the handshake at an address, unless discovery has dropped that address meanwhile.
func (a *addresses) store(addr string, h handshake) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if _, listed := a.handshakes[addr]; listed {
		a.handshakes[addr] = h
	}
}

func (a *addresses) snapshot() map[string]handshake {
	a.mu.Lock()
	defer a.mu.Unlock()
	return maps.Clone(a.handshakes)
}

// discover polls Options.Discovery until ctx ends, and runs watchAddr for each address. An error
// means that this peer must stop.
func (p *Membership) discover(ctx context.Context) error {
	if p.o.Discovery == nil {
		return nil
	}
	loops, ctx := newLoopSet(ctx, p.watchAddr)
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
			p.addresses.replace(addrs)
			loops.runFor(addrs)
		}
		if !p.awaitNextDiscovery(ctx) {
			return loops.stop()
		}
	}
}

// awaitNextDiscovery waits until discovery is due, and returns false when ctx ends. It waits only
// briefly while there is no leader, because all members may have moved to new addresses.
func (p *Membership) awaitNextDiscovery(ctx context.Context) bool {
	for began := time.Now(); syncs.Tick(ctx, discoverInterval); {
		settled := p.hasLeader() || p.isRemoved()
		if !settled || time.Since(began) >= discoverIntervalSettled {
			return true
		}
	}
	return false
}

// watchAddr identifies the peer at an address, and does so again whenever the connection is lost,
// because addresses are reused. It returns ErrTwin if the address has a twin of this peer that
// started first.
func (p *Membership) watchAddr(ctx context.Context, addr string) error {
	for last := (handshake{}); ; {
		id, err := p.connectToAddr(ctx, addr)
		if ctx.Err() != nil {
			return nil
		}
		if errors.Is(err, ErrTwin) {
			return err
		}
		p.logHandshake(addr, last.err, err)
		last = handshake{cmp.Or(id, last.id), err}
		p.addresses.store(addr, last)
		if err == nil {
			p.noteNewPeers()
		}
		// This peer's own address needs no watching.
		if last.id == p.o.Host.ID() || !syncs.Sleep(ctx, retryInterval) ||
			err == nil && !p.awaitDisconnect(ctx, id) {
			return nil
		}
	}
}

// awaitDisconnect waits until no connection to a peer is left. It returns false when ctx ends.
func (p *Membership) awaitDisconnect(ctx context.Context, id peer.ID) bool {
	for closed := p.disconnected.Next(); p.Connected(id); closed = p.disconnected.Next() {
		select {
		case <-closed:
		case <-ctx.Done():
			return false
		}
	}
	return true
}

// connectToAddr connects to the peer at host:port, and returns its ID. That may be this peer's own.
func (p *Membership) connectToAddr(ctx context.Context, addr string) (peer.ID, error) {
	id, err := link.Identify(ctx, addr, p.o.Key, p.o.Secrets)
	if err != nil {
		return "", err
	}
	target, err := addrInfo(id, addr)
	if err != nil {
		return "", err
	}
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	if id == p.o.Host.ID() {
		err = p.checkOwnAddr(ctx, addr, target)
	} else if err = ipfs.ConnectNow(ctx, p.o.Host, target); err != nil {
		err = fmt.Errorf("connect to peer %s at %s: %w", id, addr, err)
	}
	if err != nil {
		return "", err
	}
	return id, nil
}

// addrInfo returns the dial target of a peer at host:port.
func addrInfo(id peer.ID, addr string) (peer.AddrInfo, error) {
	target, err := link.DialAddr(addr)
	if err != nil {
		return peer.AddrInfo{}, err
	}
	return peer.AddrInfo{ID: id, Addrs: []ma.Multiaddr{target}}, nil
}

// logHandshake logs the first of consecutive failures at an address, and the success after them.
func (p *Membership) logHandshake(addr string, previous, latest error) {
	switch {
	case latest == nil && previous != nil:
		p.o.Logger.Info("reached peer", "addr", addr)
	case errors.Is(latest, link.ErrSecretDiffers) && !errors.Is(previous, link.ErrSecretDiffers):
		p.o.Logger.Error("cannot join peer", "addr", addr, "error", latest)
	case latest != nil && previous == nil:
		p.o.Logger.Info("cannot reach peer yet", "addr", addr, "error", latest)
	}
}

// noteNewPeers wakes followAll, so that it starts connecting to newly found peers at once.
func (p *Membership) noteNewPeers() { syncs.Notify(p.newPeers) }

// neighbour describes the peer at a discovered address.
type neighbour struct {
	addr string
	// id is the peer at the address. It is empty until a handshake has succeeded.
	id peer.ID
	// hello is the neighbour's latest greeting, or the zero value if it has sent none.
	hello Hello
	// err is why the neighbour cannot be reached or greeted, or nil.
	err error
}

// neighbours describes the peer at each discovered address, sorted by address. complete is false
// until discovery has returned a result.
func (p *Membership) neighbours() (all []neighbour, complete bool) {
	handshakes := p.addresses.snapshot()
	for _, addr := range slices.Sorted(maps.Keys(handshakes)) {
		h := handshakes[addr]
		n := neighbour{addr: addr, id: h.id, err: h.err}
		if h.id == "" && p.contacts.foundSelfAt(addr) {
			// Only another peer's handshake proves that a silent address is this peer's own. With a wrong
			// cluster.announce as the proof, both halves of a split network could found a cluster.
			n.id, n.err = p.o.Host.ID(), nil
		}
		if h.id != "" && h.id != p.o.Host.ID() {
			c := p.contacts.get(h.id)
			n.hello = c.Hello
			n.err = cmp.Or(h.err, p.whyUnreachable(h.id, c))
		}
		all = append(all, n)
	}
	return all, handshakes != nil || p.o.Discovery == nil
}

// whyUnreachable returns the error of this peer's latest greeting to another peer, or
// errNotConnected if there is no connection. Otherwise it returns nil.
func (p *Membership) whyUnreachable(id peer.ID, c contact) error {
	if c.failure == nil && !p.Connected(id) {
		return errNotConnected
	}
	return c.failure
}

// triedAll reports whether every neighbour has sent a greeting, has an error, or is this peer
// itself.
func triedAll(self peer.ID, all []neighbour) bool {
	return !slices.ContainsFunc(all, func(n neighbour) bool {
		return n.id != self && n.err == nil && n.hello.Node == ""
	})
}
