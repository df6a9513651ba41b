package members

import (
	"time"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
)

// The replicated address book reaches a member through the leader. If both of them have new
// addresses, they find each other through a third member's greetings.

// knownAddrs returns the addresses of this host and of the peers that greeted it recently, each
// with its ID.
func (r *roster) knownAddrs(h host.Host) []api.Multiaddr {
	self := peer.AddrInfo{ID: h.ID(), Addrs: h.Addrs()}
	all, _ := peer.AddrInfoToP2pAddrs(&self) // it fails only without an ID
	r.mu.Lock()
	defer r.mu.Unlock()
	for id, s := range r.greetings {
		if time.Now().After(s.expiry()) {
			continue
		}
		for _, a := range s.Addrs {
			if _, owner := peer.SplitAddr(a.Value()); owner == id {
				all = append(all, a.Value())
			}
		}
	}
	addrs := make([]api.Multiaddr, len(all))
	for i, a := range all {
		addrs[i] = api.NewMultiaddrWithValue(a)
	}
	return addrs
}

// storeAddrs stores the addresses in a greeting for later dials, for greetingTTL.
func storeAddrs(h host.Host, hello Hello) {
	for _, a := range hello.Addrs {
		if addr, id := peer.SplitAddr(a.Value()); addr != nil && id != "" && id != h.ID() {
			h.Peerstore().AddAddrs(id, []ma.Multiaddr{addr}, greetingTTL)
		}
	}
}
