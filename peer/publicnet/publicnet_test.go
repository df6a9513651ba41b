package publicnet

import (
	"context"
	"encoding/json"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/ipfs/kubo/core"
	golibp2p "github.com/libp2p/go-libp2p"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"

	kuboconfig "github.com/ipfs/kubo/config"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/ipfstest"
)

// memory is the stored public nodes.
type memory struct {
	records.State // nil: no other method is called
	values        []pinset.Value
}

func (m memory) Values(context.Context, string) ([]pinset.Value, error) { return m.values, nil }

func (memory) CommitAtomic(context.Context, ...pinset.Op) (consensus.Commit, error) {
	return consensus.Commit{}, nil
}

// A node without connections dials the nodes that other members and kubo have stored. It ignores an
// unreadable value.
func TestMembersRememberForEachOther(t *testing.T) {
	var public []peer.ID
	var texts [][]byte
	for range 2 {
		h, err := golibp2p.New(golibp2p.ListenAddrStrings("/ip4/127.0.0.1/tcp/0"))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = h.Close() })
		text, err := json.Marshal(
			kuboconfig.BootstrapPeerStrings([]peer.AddrInfo{{ID: h.ID(), Addrs: h.Addrs()}}))
		if err != nil {
			t.Fatal(err)
		}
		public, texts = append(public, h.ID()), append(texts, text)
	}
	node := ipfstest.New(t)
	if err := node.Repo.Datastore().Put(t.Context(), core.TempBootstrapPeersKey,
		texts[1]); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	served := make(chan error, 1)
	go func() {
		served <- Serve(ctx, Options{
			ID: node.Identity, Node: node, Look: 10 * time.Millisecond, Remember: time.Hour,
			Logger: slog.New(slog.DiscardHandler),
			Values: memory{values: []pinset.Value{{Key: "public/damaged", Data: []byte("{")},
				{Key: "public/another", Data: texts[0]}}},
		})
	}()
	for _, id := range public {
		testkit.Eventually(t, 20*time.Second, "the node meets a remembered one", func() bool {
			return node.PeerHost.Network().Connectedness(id) == network.Connected
		})
	}
	cancel()
	if err := <-served; err != nil {
		t.Error(err)
	}
	damaged := memory{values: []pinset.Value{{Key: "public/damaged", Data: []byte("{")}}}
	_, err := Options{Node: node, Values: damaged}.storedNodes(t.Context())
	if err == nil || !strings.Contains(err.Error(), "damaged") {
		t.Errorf("a value that cannot be read: %v", err)
	}
}
