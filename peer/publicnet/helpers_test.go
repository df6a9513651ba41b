package publicnet

import (
	"context"
	"log/slog"
	"net/http"
	"sync"
	"testing"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"
	"github.com/ipfs/kubo/core"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/internal/reach"
	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/ipfstest"
)

// self is the ID of the member, an identity hash.
const self = peer.ID("\x00\x04self")

// soleMember is a cluster of one member.
type soleMember struct{}

func (soleMember) ID() peer.ID                  { return self }
func (soleMember) Transport() http.RoundTripper { return nil }
func (soleMember) Handle(string, http.Handler)  {}
func (soleMember) MemberNames(context.Context) (map[peer.ID]string, error) {
	return map[peer.ID]string{self: "self"}, nil
}

// newService returns the service of a single member with a real node on loopback. It announces
// everything, to the DHT of the local network.
func newService(t *testing.T) *Service {
	t.Helper()
	node := ipfstest.New(t)
	pins, err := ipfs.NewLocalPins(node, reach.Rule{})
	testkit.Must(t, err)
	s, err := New(Options{Public: true, Node: node, Pins: pins, Members: soleMember{},
		Logger:  slog.New(slog.DiscardHandler),
		Alive:   func(peer.ID) bool { return true },
		Holders: func(context.Context, cid.Cid) ([]peer.ID, error) { return []peer.ID{self}, nil },
		Trees:   func() map[string]cid.Cid { return nil }})
	testkit.Must(t, err)
	s.strategy = strategy{roots: true, descendants: true, files: true, unpinned: true,
		reprovides: true}
	return s
}

// background runs f until stop is called, or the test ends.
func background(t *testing.T, f func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { f(ctx) })
	stop = func() { cancel(); running.Wait() }
	t.Cleanup(stop)
	return stop
}

// meet connects a service's node to a new node, which may be a member's.
func meet(t *testing.T, s *Service, member bool) *core.IpfsNode {
	t.Helper()
	other := ipfstest.New(t)
	if member {
		members, err := ipfs.Members(s.o.Node)
		testkit.Must(t, err)
		members.Admit(other.Identity, "")
	}
	testkit.Must(t, s.o.Node.PeerHost.Connect(t.Context(),
		peer.AddrInfo{ID: other.Identity, Addrs: other.PeerHost.Addrs()}))
	return other
}

func pinLocally(t *testing.T, s *Service, c cid.Cid) {
	t.Helper()
	testkit.Must(t, s.o.Pins.PinLocally(t.Context(), clusterapi.PinCid(clusterapi.NewCid(c))))
}
