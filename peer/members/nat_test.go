package members

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"

	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"

	"github.com/underlay/underlay/test/testkit"
)

func TestWithForwarded(t *testing.T) {
	for _, r := range []struct{ name, addrs, ip, added string }{
		{"two addresses with one port", "/ip4/10.0.0.2/tcp/1 /ip6/fd00::2/tcp/1", "192.0.2.1",
			"/ip4/192.0.2.1/tcp/1"},
		{"IPv6", "/ip4/10.0.0.2/tcp/1", "2001:db8::1", "/ip6/2001:db8::1/tcp/1"},
		{"no NAT", "/ip4/10.0.0.2/tcp/1", "10.0.0.2", ""},
		{"no observation", "/ip4/10.0.0.2/tcp/1", "", ""},
		{"loopback", "/ip4/127.0.0.1/tcp/1", "192.0.2.1", ""},
		{"other transports", "/ip4/10.0.0.2/udp/1/quic-v1 /ip4/10.0.0.2/tcp/1/ws", "192.0.2.1", ""},
	} {
		var addrs []ma.Multiaddr
		for text := range strings.FieldsSeq(r.addrs) {
			addrs = append(addrs, ma.StringCast(text))
		}
		got := withForwarded(addrs, net.ParseIP(r.ip))
		if want := strings.Fields(r.addrs + " " + r.added); fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("%s: got %v, want %v", r.name, got, want)
		}
	}
}

func TestRecordKeepsObservedAddrsUntilAHello(t *testing.T) {
	p := &AddressBook{o: &Options{Host: newHost(t)}, contacts: new(Contacts)}
	other := testkit.PeerID(t)
	p.contacts.setFollowed([]peer.ID{other})
	own, observed := p.o.Host.Addrs(), []ma.Multiaddr{ma.StringCast("/ip4/192.0.2.1/tcp/1")}
	both := slices.Concat(own, observed)
	expect := func(when string, recorded, want []ma.Multiaddr) {
		if got := p.keepObserved(recorded); !slices.EqualFunc(got, want, ma.Multiaddr.Equal) {
			t.Errorf("%s: got %v, want %v", when, got, want)
		}
	}
	expect("before a hello", both, both)
	expect("at a new address", observed, own)
	p.contacts.storeHello(other, Hello{})
	expect("after a hello", both, own)
}
