package publicnet

import (
	"context"
	"testing"
	"time"

	"github.com/ipfs/boxo/path"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/ipfstest"
)

func TestFetchNamesTheFailedStep(t *testing.T) {
	s, gone := newService(t), ipfstest.New(t)
	node := s.o.Node
	root := folder(t, s, folder(t, s, rawFiles("visited", 1)...))
	expect := func(step string, ok bool, inside string, addrs ...ma.Multiaddr) {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		target, err := path.NewPath("/ipfs/" + root.Cid().String() + inside)
		testkit.Must(t, err)
		got := fetchFrom(ctx, peer.AddrInfo{ID: node.Identity, Addrs: addrs}, target)
		if got.Step != step || got.OK != ok {
			t.Errorf("%s at %s: got %+v, want %t at the step %s", inside, addrs, got, ok, step)
		}
	}
	other := gone.PeerHost.Addrs()[0]
	expect(api.StepBlock, true, "", node.PeerHost.Addrs()...)
	expect(api.StepPath, true, "/0/0", node.PeerHost.Addrs()...)
	expect(api.StepPath, false, "/nothing", node.PeerHost.Addrs()...)
	expect(api.StepPath, false, "/0/0/below-a-file", node.PeerHost.Addrs()...)
	expect(api.StepAddress, false, "")
	expect(api.StepAddress, false, "", other)
	expect(api.StepRelay, false, "",
		ma.StringCast(other.String()+"/p2p/"+gone.Identity.String()+"/p2p-circuit"))
	testkit.Must(t, gone.PeerHost.Network().Close())
	expect(api.StepPort, false, "", other)
}
