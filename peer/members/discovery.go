package members

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"

	"github.com/underlay/underlay/internal/logging"
	"github.com/underlay/underlay/internal/loops"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/peer/link"
)

// This file finds out which peer is at each address. The loops of follow.go then send hellos to
// these peers.

// Discovery runs often while this peer looks for its cluster, and less often otherwise.
const (
	discoverInterval        = time.Second
	discoverIntervalSettled = 30 * time.Second
)

// refusalMemory is how long an address is reported with another secret after it has gone silent. A
// new peer with a wrong secret ends within seconds, so it is silent most of the time.
const refusalMemory = 10 * time.Minute

var errNotConnected = errors.New("not connected")

// Discovery returns the possible addresses of other peers, see package discover.
type Discovery interface {
	// Addrs returns addresses, host:port. With an error it may still return some.
	Addrs(ctx context.Context) ([]string, error)
}

// handshake is the result of the latest attempt to identify the peer at an address.
type handshake struct {
	// id is the peer that last replied at the address. It is empty until a handshake has succeeded.
	id  peer.ID
	err error
	// refused is when the address last answered with another secret. A success clears it.
	refused time.Time
}

// next returns the handshake after another attempt.
func (h handshake) next(id peer.ID, err error) handshake {
	h.id, h.err = cmp.Or(id, h.id), err
	if err == nil {
		h.refused = time.Time{}
	} else if errors.Is(err, link.ErrSecretDiffers) {
		h.refused = time.Now()
	}
	return h
}

// discoverer knows which peer is at each discovered address. It repeats a handshake whenever the
// connection is lost. Any goroutine may call its methods.
type discoverer struct {
	o        *Options
	contacts *Contacts
	clones   *cloneGuard
	// disconnected wakes its waiters when a connection to any peer has closed.
	disconnected syncs.Broadcast

	mu sync.Mutex
	// handshakes has an entry for each discovered host:port. It is nil until discovery has a result.
	handshakes map[string]handshake
}

// replace sets the list of discovered addresses. Addresses that stay listed keep their handshakes.
func (d *discoverer) replace(addrs []string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	listed := make(map[string]handshake, len(addrs))
	for _, addr := range addrs {
		listed[addr] = d.handshakes[addr]
	}
	d.handshakes = listed
}

// store records the handshake at an address, unless discovery has dropped that address meanwhile.
func (d *discoverer) store(addr string, h handshake) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if _, listed := d.handshakes[addr]; listed {
		d.handshakes[addr] = h
	}
}

func (d *discoverer) snapshot() map[string]handshake {
	d.mu.Lock()
	defer d.mu.Unlock()
	return maps.Clone(d.handshakes)
}

// discover polls Options.Discovery until ctx ends, and runs watchAddr for each address. An error
// means that this peer must stop.
func (d *discoverer) discover(ctx context.Context) error {
	if d.o.Discovery == nil {
		return nil
	}
	watches, ctx := newLoopSet(ctx, d.watchAddr)
	failures := logging.Throttle{
		Logger: d.o.Logger, FailureMessage: "peer discovery is incomplete; retrying",
		RecoveryMessage: "peer discovery works again",
	}
	ctx, loop := loops.Start(ctx, "discover peers", loops.Quick)
	defer loop.Stop()
	for {
		loop.Begin()
		addrs, err := d.o.Discovery.Addrs(ctx)
		if ctx.Err() == nil {
			failures.Record(err)
		}
		if err == nil || len(addrs) > 0 {
			d.replace(addrs)
			watches.runFor(addrs)
		} else {
			loop.Fail(err)
		}
		loop.End()
		if !d.awaitNextDiscovery(ctx) {
			return watches.stop()
		}
	}
}

// awaitNextDiscovery waits until discovery is due, and returns false when ctx ends. It waits only
// briefly while there is no leader, because all members may have moved to new addresses.
func (d *discoverer) awaitNextDiscovery(ctx context.Context) bool {
	for began := time.Now(); syncs.Tick(ctx, discoverInterval); {
		settled := d.o.Consensus.HasLeader() || d.o.Exclusion.Removal() != nil
		if !settled || time.Since(began) >= discoverIntervalSettled {
			return true
		}
	}
	return false
}

// watchAddr identifies the peer at an address, and does so again whenever the connection is lost,
// because addresses are reused. It returns ErrClone if the address has a clone of this peer that
// started first.
func (d *discoverer) watchAddr(ctx context.Context, addr string) error {
	ctx, loop := loops.Start(ctx, "identify discovered peers", loops.Quick)
	defer loop.Stop()
	for last := (handshake{}); ; {
		loop.Begin()
		id, err := d.connectToAddr(ctx, addr)
		if ctx.Err() != nil {
			return nil
		}
		if errors.Is(err, ErrClone) {
			return err
		}
		d.logHandshake(addr, last.err, err)
		last = last.next(id, err)
		d.store(addr, last)
		if err == nil {
			syncs.Notify(d.contacts.newPeers)
		}
		loop.End() // an address where nobody answers is no failure of this peer
		// This peer's own address needs no watching.
		if last.id == d.o.Host.ID() || !syncs.Sleep(ctx, retryInterval) ||
			err == nil && !d.awaitDisconnect(ctx, id) {
			return nil
		}
	}
}

// awaitDisconnect waits until no connection to a peer is left. It returns false when ctx ends.
func (d *discoverer) awaitDisconnect(ctx context.Context, id peer.ID) bool {
	for closed := d.disconnected.Next(); d.contacts.Connected(id); closed = d.disconnected.Next() {
		select {
		case <-closed:
		case <-ctx.Done():
			return false
		}
	}
	return true
}

// connectToAddr connects to the peer at host:port, and returns its ID. That may be this peer's own.
func (d *discoverer) connectToAddr(ctx context.Context, addr string) (peer.ID, error) {
	id, err := link.Identify(ctx, addr, d.o.Key, d.o.Secrets)
	if err != nil {
		return "", err
	}
	target, err := addrInfo(id, addr)
	if err != nil {
		return "", err
	}
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	if id == d.o.Host.ID() {
		err = d.clones.checkOwnAddr(ctx, addr, target)
	} else if err = ipfs.ConnectNow(ctx, d.o.Host, target); err != nil {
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
func (d *discoverer) logHandshake(addr string, previous, latest error) {
	switch {
	case latest == nil && previous != nil:
		d.o.Logger.Info("reached peer", "addr", addr)
	case errors.Is(latest, link.ErrSecretDiffers) && !errors.Is(previous, link.ErrSecretDiffers):
		d.o.Logger.Error("cannot join peer", "addr", addr, "error", latest)
	case latest != nil && previous == nil:
		d.o.Logger.Info("cannot reach peer yet", "addr", addr, "error", latest)
	}
}

// neighbour describes the peer at a discovered address.
type neighbour struct {
	addr string
	// id is the peer at the address. It is empty until a handshake has succeeded.
	id peer.ID
	// hello is the neighbour's latest hello, or the zero value if it has sent none.
	hello Hello
	// err is why the dial or the hello to the neighbour has failed, or nil.
	err error
	// otherSecret is set if the latest answer at the address was recent, and had another secret.
	otherSecret bool
}

// neighbours describes the peer at each discovered address, sorted by address. complete is false
// until discovery has returned a result.
func (d *discoverer) neighbours() (all []neighbour, complete bool) {
	handshakes := d.snapshot()
	for _, addr := range slices.Sorted(maps.Keys(handshakes)) {
		h := handshakes[addr]
		n := neighbour{addr: addr, id: h.id, err: h.err}
		if h.id == "" && d.contacts.foundSelfAt(addr) {
			// Only another peer's handshake proves that a silent address is this peer's own. With a wrong
			// cluster.announce as the proof, both halves of a split network could found a cluster.
			n.id, n.err = d.o.Host.ID(), nil
		}
		if h.id != "" && h.id != d.o.Host.ID() {
			c := d.contacts.get(h.id)
			n.hello = c.Hello
			n.err = cmp.Or(h.err, d.contacts.whyUnreachable(h.id, c))
		}
		// A member that has missed a rotation refuses the new secret, but connects with its own.
		n.otherSecret = time.Since(h.refused) < refusalMemory && !d.contacts.Connected(n.id)
		all = append(all, n)
	}
	return all, handshakes != nil || d.o.Discovery == nil
}

// describeOtherSecrets returns a clause about the neighbours with another secret, or "".
func describeOtherSecrets(all []neighbour) string {
	var addrs []string
	for _, n := range all {
		if n.otherSecret {
			addrs = append(addrs, n.addr)
		}
	}
	if len(addrs) == 0 {
		return ""
	}
	return strings.Join(addrs, " and ") + " answered with another cluster secret, or with another " +
		"protocol; give all peers the same cluster.secret, and check cluster.peers"
}

// whyUnreachable returns the error of this peer's latest hello to another peer, or errNotConnected
// if there is no connection. Otherwise it returns nil.
func (cs *Contacts) whyUnreachable(id peer.ID, c contact) error {
	if c.failure == nil && !cs.Connected(id) {
		return errNotConnected
	}
	return c.failure
}

// triedAll reports whether every neighbour has sent a hello, has an error, or is this peer itself.
func triedAll(self peer.ID, all []neighbour) bool {
	return !slices.ContainsFunc(all, func(n neighbour) bool {
		return n.id != self && n.err == nil && n.hello.Node == ""
	})
}
