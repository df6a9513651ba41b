package members

import (
	"testing"

	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"
)

// Two peers with new addresses meet through the hellos of a third one.
func TestHellosCarryAddresses(t *testing.T) {
	one, two, third := newHost(t), newHost(t), newHost(t)
	var none, met Contacts
	met.storeHello(one.ID(), Hello{Addrs: none.knownAddrs(*host.InfoFromHost(one), "")})
	storeAddrs(two, Hello{Addrs: met.knownAddrs(*host.InfoFromHost(third), "")})
	for _, h := range []peer.ID{one.ID(), third.ID()} {
		if err := two.Connect(t.Context(), peer.AddrInfo{ID: h}); err != nil {
			t.Error(err)
		}
	}
}

// A peer forwards only addresses that it got from their owner, because others may be outdated.
func TestSecondHandAddrsAreNotForwarded(t *testing.T) {
	one, two, third := newHost(t), newHost(t), newHost(t)
	var none, met, last Contacts
	met.storeHello(one.ID(), Hello{Addrs: none.knownAddrs(*host.InfoFromHost(one), "")})
	last.storeHello(two.ID(), Hello{Addrs: met.knownAddrs(*host.InfoFromHost(two), "")})
	for _, a := range last.knownAddrs(*host.InfoFromHost(third), "") {
		if _, id := peer.SplitAddr(a.Value()); id == one.ID() {
			t.Errorf("passed on %s", a)
		}
	}
}
