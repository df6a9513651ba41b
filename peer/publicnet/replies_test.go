package publicnet

import (
	"context"
	"testing"

	"github.com/ipfs/boxo/ipns"
	"github.com/ipfs/boxo/path"
	"github.com/ipfs/go-cid"
	dhtpb "github.com/libp2p/go-libp2p-kad-dht/pb"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/test"

	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/dhttest"
)

// sameTarget has names that all lead to one path.
type sameTarget struct {
	Names
	to path.Path
}

func (t sameTarget) Target(context.Context, ipns.Name) (path.Path, uint64, error) {
	return t.to, 1, nil
}

// No reply of a DHT server crashes the node or passes a check, and announcements work afterwards.
// Package ipns tests the replies to a put.
func TestBadRepliesOfADHTServer(t *testing.T) {
	s, file := newService(t), rawFiles("file", 1)[0]
	client, blocks := s.o.Node.DHT.LAN, []cid.Cid{file.Cid()}
	s.o.Names = sameTarget{to: path.FromCid(file.Cid())}
	newProbe := func() *probe {
		return &probe{Service: s, dht: client, root: rawFiles("unknown", 1)[0].Cid(),
			target: ipns.NameFromPeer(s.o.Node.Identity).AsPath()}
	}
	announce := func(t *testing.T, _ peer.ID) {
		if w := s.newSweep(); w != nil { // a bad reply may have removed the server from the table
			w.run(t.Context(), inKeyOrder(blocks))
		}
		_ = client.Provide(t.Context(), file.Cid(), true)
	}
	for kind, request := range map[dhtpb.Message_MessageType]func(*testing.T, peer.ID){
		dhtpb.Message_PING:         func(t *testing.T, id peer.ID) { _ = client.Ping(t.Context(), id) },
		dhtpb.Message_ADD_PROVIDER: announce,
		dhtpb.Message_FIND_NODE: func(t *testing.T, id peer.ID) {
			announce(t, id)
			found := newProbe().withAddresses(t.Context(), peer.AddrInfo{ID: test.RandPeerIDFatal(t)})
			if len(found.Addrs) > 0 {
				t.Errorf("found %s", found)
			}
		},
		dhtpb.Message_GET_VALUE: func(t *testing.T, _ peer.ID) {
			if p := newProbe(); p.runStep(t.Context(), p.resolveOwn) || p.runStep(t.Context(), p.resolve) {
				t.Errorf("the name resolves: %+v", p.result)
			}
		},
		dhtpb.Message_GET_PROVIDERS: func(t *testing.T, _ peer.ID) {
			p := newProbe()
			p.findProviders(t.Context())
			for _, provider := range p.providers {
				if step := fetchFrom(t.Context(), p.withAddresses(t.Context(), provider), p.target); step.OK {
					t.Errorf("%s passes: %+v", provider, step)
				}
			}
		},
	} {
		t.Run(kind.String(), func(t *testing.T) { dhttest.EachBadReply(t, client, kind, request) })
	}
	honest := meet(t, s, false)
	testkit.Must(t, s.deliver(t.Context(), blocks))
	if provided(t, honest, file) != 1 {
		t.Error("an honest server has not got the record")
	}
}
