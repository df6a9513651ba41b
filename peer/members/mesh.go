package members

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/peerstore"
	ma "github.com/multiformats/go-multiaddr"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/peer/link"
)

// The intervals at which a lost or unknown peer is dialled, and a connected one greeted.
const (
	dialInterval  = 500 * time.Millisecond
	greetInterval = 15 * time.Second
	greetTimeout  = 5 * time.Second
)

// contact is the state of the connection to another peer.
type contact struct {
	id    peer.ID // empty before the first handshake
	hello Hello   // the latest greeting; Node is empty until the first one
	err   error   // of the latest attempt

	greeted time.Time
}

// stayConnected maintains the connection to the peer at one address until ctx ends. An error means
// that this peer must stop.
func (p *Membership) stayConnected(ctx context.Context, addr string) error {
	tick := time.NewTicker(dialInterval)
	defer tick.Stop()
	for {
		if a := p.contactAt(addr); a.id != p.o.Host.ID() &&
			(!p.connected(a) || !recent(a.greeted, greetInterval)) {
			a, err := p.greetAddr(ctx, addr, a)
			if ctx.Err() != nil {
				return nil
			}
			if errors.Is(err, ErrTwin) {
				return err
			}
			p.logContact(addr, p.contactAt(addr).err, err)
			a.err = err
			if err == nil {
				a.greeted = time.Now()
			}
			p.setContact(addr, a)
		}
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
	}
}

// connected reports whether this peer and its node are connected to the other peer and its node. A
// node that has long been unreachable is ignored here, and retried with the next greeting.
func (p *Membership) connected(a contact) bool {
	return a.err == nil && a.id != "" && p.Connected(a.id) &&
		(p.links.connected(a.hello) || p.links.unreachable(a.hello))
}

// greetAddr identifies, connects and greets the peer at addr, as far as necessary.
func (p *Membership) greetAddr(ctx context.Context, addr string, a contact) (contact, error) {
	if a.id == "" || !p.Connected(a.id) {
		id, err := link.Identify(ctx, addr, p.o.Key, p.o.Secrets)
		if err != nil {
			return a, err
		}
		if id == p.o.Host.ID() { // addresses may include this peer's own
			if err := p.checkTwin(ctx, addr); err != nil {
				return a, err
			}
			return contact{id: id}, nil
		}
		a = contact{id: id}
	}
	info, err := addrInfo(a.id, addr)
	if err == nil {
		err = p.connectTo(ctx, info)
	}
	if err != nil {
		return a, err
	}
	hello, err := p.greet(ctx, a.id)
	if err != nil {
		return a, err
	}
	a.hello = hello
	p.connectNodes(ctx, a)
	return a, nil
}

// addrInfo returns the dial target of a peer at host:port.
func addrInfo(id peer.ID, addr string) (peer.AddrInfo, error) {
	target, err := link.DialAddr(addr)
	if err != nil {
		return peer.AddrInfo{}, err
	}
	return peer.AddrInfo{ID: id, Addrs: []ma.Multiaddr{target}}, nil
}

// connectTo connects to a peer without libp2p's backoff. It stores the addresses for later dials by
// ID.
func (p *Membership) connectTo(ctx context.Context, info peer.AddrInfo) error {
	p.o.Host.Peerstore().AddAddrs(info.ID, info.Addrs, peerstore.PermanentAddrTTL)
	if err := ipfs.ConnectNow(ctx, p.o.Host, info); err != nil {
		return fmt.Errorf("connect to peer %s at %v: %w", info.ID, info.Addrs, err)
	}
	return nil
}

func (p *Membership) greet(ctx context.Context, id peer.ID) (Hello, error) {
	ctx, cancel := context.WithTimeout(ctx, greetTimeout)
	defer cancel()
	own := p.hello(ctx)
	own.Twin = p.roster.refused(id)
	if p.roster.rejection(id).reason != nil {
		own.Capacity.Room = 0 // so that it assigns no pins to this peer
	}
	hello, err := call[Hello](ctx, p.o.Host, id, "Hello", own)
	if err != nil {
		return Hello{}, fmt.Errorf("greet peer %s: %w", id, err)
	}
	if p.findTwin(ctx, id, hello.Process) != nil {
		return Hello{}, fmt.Errorf("greet peer %s: %w", id, errRefused)
	}
	if hello.Twin != nil && hello.Twin.First {
		return Hello{}, p.refusedBy(ctx, id, hello)
	}
	if err := p.checkGreeting(ctx, id, hello); err != nil {
		return Hello{}, err
	}
	p.noteTwin(hello.Twin)
	p.noteGreeting(id, hello)
	return hello, nil
}

// connectNodes connects the nodes. A failure is only logged, because membership does not depend on
// it, and the next greeting retries it.
func (p *Membership) connectNodes(ctx context.Context, a contact) {
	if err := p.links.connect(ctx, a.id, a.hello); err != nil {
		p.o.Logger.Debug("cannot connect to the other peer's IPFS node yet", "error", err)
	}
}

// logContact logs the first of several equal failures, and the success that ends them.
func (p *Membership) logContact(addr string, before, now error) {
	switch {
	case now == nil && before != nil:
		p.o.Logger.Info("reached peer", "addr", addr)
	case now != nil && errors.Is(now, link.ErrSecretDiffers) &&
		!errors.Is(before, link.ErrSecretDiffers):
		p.o.Logger.Error("cannot join peer", "addr", addr, "error", now)
	case now != nil && before == nil:
		p.o.Logger.Info("cannot reach peer yet", "addr", addr, "error", now)
	}
}

func (p *Membership) contactAt(addr string) contact {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.peers[addr]
}

func (p *Membership) setContact(addr string, a contact) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.peers[addr] = a
}

// errWaiting reports a peer that is not in a cluster yet.
var errWaiting = fmt.Errorf("%w yet", consensus.ErrNotMember)

// clusterToJoin returns a peer whose cluster has a leader and does not include this peer. known are
// the members of this peer's last cluster; a cluster without any of them is ignored. Among several
// clusters it chooses the one that the others should join.
func (p *Membership) clusterToJoin(known []peer.ID) (peer.ID, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(known) == 0 && !p.triedAll() {
		return "", false // a better one may be there
	}
	var best contact
	for _, a := range p.peers {
		if a.err == nil && a.hello.HasLeader &&
			!slices.Contains(a.hello.Members, p.o.Host.ID()) && sameCluster(known, a.hello.Members) &&
			(best.id == "" || sizeOf(best.hello).yields(sizeOf(a.hello))) {
			best = a
		}
	}
	return best.id, best.id != ""
}

// triedAll reports whether every address was tried at least once. p.mu must be held.
func (p *Membership) triedAll() bool {
	return !slices.ContainsFunc(p.addrs, func(addr string) bool {
		_, tried := p.peers[addr]
		return !tried
	})
}

// sameCluster reports whether members may be the current members of the cluster that had the known
// ones. With no known members, any cluster matches.
func sameCluster(known, members []peer.ID) bool {
	return len(known) == 0 || slices.ContainsFunc(known, func(id peer.ID) bool {
		return slices.Contains(members, id)
	})
}

// founders returns the peers that may found a new cluster, sorted. It needs enough greeted peers,
// all without state. Until then the error gives the reason for waiting. It is link.ErrSecretDiffers
// when no peer accepts the secret, which only a wrong configuration explains.
func (p *Membership) founders() ([]peer.ID, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.o.Discovery != nil && !p.asked {
		return nil, fmt.Errorf("%w: waiting for peer discovery", errWaiting)
	}
	ids := []peer.ID{p.o.Host.ID()}
	edges := map[peer.ID]bool{p.o.Host.ID(): p.o.Edge}
	var silent []string
	var refused error
	counted := p.o.Expect > 0 // otherwise certain only if this peer's own address is listed
	for _, addr := range p.addrs {
		switch a := p.peers[addr]; {
		case a.id == p.o.Host.ID():
			counted = true
		case errors.Is(a.err, errRelease): // it may have a cluster
			return nil, fmt.Errorf("%w: %w", errWaiting, a.err)
		case a.hello.Node == "":
			silent = append(silent, addr)
			if errors.Is(a.err, link.ErrSecretDiffers) {
				refused = fmt.Errorf("peer at %s: %w", addr, a.err)
			}
		case a.hello.HasState:
			return nil, fmt.Errorf("%w: waiting for the cluster of %s to find a leader and admit this "+
				"peer; it needs \"underlay recover-majority\" only if most of its members have lost "+
				"their data (see docs/operate/backup.md)", errWaiting, addr)
		case !a.hello.OnlyJoins:
			ids = append(ids, a.id)
			edges[a.id] = a.hello.Capacity.Edge
		}
	}
	slices.Sort(ids)
	ids = slices.Compact(ids)
	expect := p.o.Expect
	if expect == 0 {
		expect = len(ids) + len(silent)
	}
	switch {
	case len(ids) >= expect && expect != NeverFound:
		return firstMembers(ids, edges, expect)
	case refused != nil && len(ids) == 1:
		return nil, refused
	case expect == NeverFound:
		return nil, fmt.Errorf("%w: waiting for a cluster to join, because cluster.bootstrap_expect "+
			"is -1%s", errWaiting, noAnswer(silent))
	case !counted && !p.triedAll():
		return nil, fmt.Errorf("%w: trying the addresses of cluster.peers", errWaiting)
	}
	err := fmt.Errorf("%w: waiting for %d peers, have %d%s", errWaiting, expect, len(ids),
		noAnswer(silent))
	if !counted {
		err = fmt.Errorf("%w; this peer counts as one more, because it answers at no address of "+
			"cluster.peers; if one is its own, check cluster.listen and the firewall", err)
	}
	return nil, err
}

// firstMembers chooses n of the sorted peers, and as few edges as possible. An edge among them has
// a vote until the first leader takes it.
func firstMembers(ids []peer.ID, edges map[peer.ID]bool, n int) ([]peer.ID, error) {
	chosen := slices.DeleteFunc(slices.Clone(ids), func(id peer.ID) bool { return edges[id] })
	if len(chosen) == 0 {
		return nil, fmt.Errorf("%w: waiting for a peer that is not an edge, because edges cannot found "+
			"a cluster; see cluster.edge and cluster.peers", errWaiting)
	}
	for _, id := range ids {
		if edges[id] {
			chosen = append(chosen, id)
		}
	}
	return slices.Sorted(slices.Values(chosen[:n])), nil
}

func noAnswer(addrs []string) string {
	if len(addrs) == 0 {
		return ""
	}
	return "; no answer from " + strings.Join(addrs, ", ")
}
