package members

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
)

// A peer behind a NAT, such as Docker's bridge, does not know its public address, and often cannot
// dial it. Each hello therefore says where its sender sees the receiver.

// Observation says where the sender of a hello sees its receiver.
type Observation struct {
	// IP is the receiver's end of their connection. It is empty on loopback.
	IP string `json:"IP,omitempty"`
	// Listed has the entries of the sender's cluster.peers at which a handshake has found the
	// receiver. Only a receiver without cluster data gets them.
	Listed []string `json:"Listed,omitempty"`
}

// observe returns the observation for a hello to a peer.
func (d *discoverer) observe(id peer.ID) (seen Observation) {
	if ip := remoteIP(d.o.Host, id); ip != nil {
		seen.IP = ip.String()
	}
	if d.contacts.get(id).HasState {
		return seen
	}
	for addr, h := range d.snapshot() {
		if h.id == id && h.err == nil {
			seen.Listed = append(seen.Listed, addr)
		}
	}
	return seen
}

// remoteIP returns a peer's end of its newest connection outside loopback, or nil.
func remoteIP(h host.Host, id peer.ID) net.IP {
	for _, conn := range slices.Backward(h.Network().ConnsToPeer(id)) {
		if ip, err := manet.ToIP(conn.RemoteMultiaddr()); err == nil && ip.IsGlobalUnicast() {
			return ip
		}
	}
	return nil
}

// foundSelfAt reports whether another peer has found this one at an entry of cluster.peers.
func (cs *Contacts) foundSelfAt(addr string) bool {
	for _, c := range cs.all() {
		if slices.Contains(c.Observed.Listed, addr) {
			return true
		}
	}
	return false
}

// observedIPs returns the IP addresses at which the followed peers last saw this one. pending is
// set if one of them has sent no hello yet.
func (cs *Contacts) observedIPs() (ips []string, pending bool) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	for id := range cs.followed {
		c := cs.byID[id]
		pending = pending || !c.known()
		if ip := c.Observed.IP; ip != "" && !slices.Contains(ips, ip) {
			ips = append(ips, ip)
		}
	}
	return ips, pending
}

// ownAddrs returns the addresses at which others should dial this peer: cluster.announce, or else
// the listen addresses and the observed ones.
func (b *AddressBook) ownAddrs() peer.AddrInfo {
	own := peer.AddrInfo{ID: b.o.Host.ID(), Addrs: b.o.Host.Addrs()}
	if !b.o.HasAnnounceAddrs {
		ips, _ := b.contacts.observedIPs()
		for _, ip := range ips {
			own.Addrs = withForwarded(own.Addrs, net.ParseIP(ip))
		}
	}
	return own
}

// keepObserved returns the addresses for this peer's record. After a restart the record keeps its
// observed addresses until all peers have sent a hello, because only some may be outside the NAT.
func (b *AddressBook) keepObserved(recorded []ma.Multiaddr) []ma.Multiaddr {
	_, pending := b.contacts.observedIPs()
	own := b.ownAddrs().Addrs
	isNew := func(a ma.Multiaddr) bool { return !ma.Contains(recorded, a) }
	if pending && !slices.ContainsFunc(own, isNew) {
		return recorded
	}
	return own
}

// withForwarded adds the addresses that a NAT at ip has if it forwards the TCP ports of addrs
// unchanged. A wrong guess costs only a dial, because the handshake checks the peer's ID.
func withForwarded(addrs []ma.Multiaddr, ip net.IP) []ma.Multiaddr {
	public, err := manet.FromIP(ip)
	if err != nil {
		return addrs
	}
	for _, a := range addrs {
		if len(a) != 2 || a[1].Code() != ma.P_TCP || manet.IsIPLoopback(a) {
			continue
		}
		if forwarded := (ma.Multiaddr{public[0], a[1]}); !ma.Contains(addrs, forwarded) {
			addrs = append(slices.Clip(addrs), forwarded)
		}
	}
	return addrs
}

// reportedMembers returns this peer's fellow members, according to the live peers that have a
// leader. It returns nil while this peer has a leader itself. A peer that accepts no connections
// must dial the leader, which its own log may not list yet.
func (m *Membership) reportedMembers() (ids []peer.ID) {
	if m.o.Consensus.HasLeader() {
		return nil
	}
	for id, c := range m.Contacts.all() {
		if c.HasLeader && slices.Contains(c.Members, m.o.Host.ID()) && m.Contacts.Responds(id) {
			ids = append(ids, c.Members...)
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// ErrCutOff reports that this peer cannot connect to the leader.
var ErrCutOff = errors.New("other members have a leader")

// CheckCutOff returns ErrCutOff with the remedy if other members have a leader, while this peer has
// none and cannot connect to some members.
func (m *Membership) CheckCutOff(ctx context.Context) error {
	ids := slices.DeleteFunc(m.reportedMembers(), m.Contacts.Connected)
	if len(ids) == 0 {
		return nil
	}
	// Without the address book, the message has IDs instead of names.
	book, _ := m.Book.readLocal(ctx)
	var names []string
	for _, id := range ids {
		names = append(names, cmp.Or(book[id].Name, id.String()))
	}
	return fmt.Errorf("%w, but this peer cannot connect to %s; open or forward the port of "+
		"cluster.listen, and set cluster.announce where the public address or port differs",
		ErrCutOff, strings.Join(names, ", "))
}
