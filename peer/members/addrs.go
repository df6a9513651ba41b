package members

import (
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
)

// A member receives the address book from the leader. If both the member and the leader have new
// addresses, they find each other through the addresses in a third member's hellos.

// knownAddrs returns this peer's addresses, and the addresses of the peers that have sent it a
// hello recently. Each address ends with its peer's ID. It omits the peers that the receiver
// reaches.
func (cs *Contacts) knownAddrs(self peer.AddrInfo, receiver peer.ID) []clusterapi.Multiaddr {
	// The conversion fails only for an empty peer ID, and a host always has an ID.
	all, _ := peer.AddrInfoToP2pAddrs(&self)
	reported := cs.get(receiver).linksByID()
	for id, c := range cs.all() {
		if id == receiver || reported[id].Up || time.Now().After(c.expiry()) {
			continue
		}
		for _, a := range c.Addrs {
			if _, owner := peer.SplitAddr(a.Value()); owner == id {
				all = append(all, a.Value())
			}
		}
	}
	addrs := make([]clusterapi.Multiaddr, len(all))
	for i, a := range all {
		addrs[i] = clusterapi.NewMultiaddrWithValue(a)
	}
	return addrs
}

// storeAddrs adds the addresses from a hello to the host's peerstore, so that later dials can use
// them. They expire after helloTTL.
func storeAddrs(h host.Host, hello Hello) {
	for _, a := range hello.Addrs {
		if addr, id := peer.SplitAddr(a.Value()); addr != nil && id != "" && id != h.ID() {
			h.Peerstore().AddAddrs(id, []ma.Multiaddr{addr}, helloTTL)
		}
	}
}
