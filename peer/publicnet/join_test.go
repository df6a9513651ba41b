package publicnet

import (
	"context"
	"encoding/json"
	"reflect"
	"strings"
	"testing"

	kuboconfig "github.com/ipfs/kubo/config"
	"github.com/ipfs/kubo/core"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/libp2p/go-libp2p/core/test"
	ma "github.com/multiformats/go-multiaddr"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/hosttest"
)

// memory is the stored public nodes.
type memory struct {
	records.State // nil: no other method is called
	values        []pinset.Value
	committed     []pinset.Op // the latest change
}

func (m *memory) Values(context.Context, string) ([]pinset.Value, error) { return m.values, nil }

func (m *memory) Commit(_ context.Context, _ consensus.CommitOptions,
	ops ...pinset.Op) (consensus.Commit, error) {
	m.committed = ops
	return consensus.Commit{}, nil
}

// A node without connections dials the nodes that other members and kubo have stored. It ignores an
// unreadable value.
func TestMembersRememberForEachOther(t *testing.T) {
	var public []peer.ID
	var texts [][]byte
	for range 2 {
		h := hosttest.New(t)
		text, err := json.Marshal(
			kuboconfig.BootstrapPeerStrings([]peer.AddrInfo{{ID: h.ID(), Addrs: h.Addrs()}}))
		if err != nil {
			t.Fatal(err)
		}
		public, texts = append(public, h.ID()), append(texts, text)
	}
	s := newService(t)
	testkit.Must(t, s.o.Node.Repo.Datastore().Put(t.Context(), core.TempBootstrapPeersKey, texts[1]))
	s.o.Values = &memory{values: []pinset.Value{{Key: "public/damaged", Data: []byte("{")},
		{Key: "public/another", Data: texts[0]}}}
	if err := s.reconnect(t.Context(), nil); err == nil || !strings.Contains(err.Error(), "damaged") {
		t.Errorf("a value that cannot be read: %v", err)
	}
	for _, id := range public {
		if s.o.Node.PeerHost.Network().Connectedness(id) != network.Connected {
			t.Errorf("the node has not met the remembered node %s", id)
		}
	}
}

// A short list replaces nothing, and a member never enters one.
func TestRememberKeepsEarlierNodes(t *testing.T) {
	s := newService(t)
	var nodes []peer.AddrInfo
	for range maxSavedNodes {
		nodes = append(nodes, peer.AddrInfo{ID: test.RandPeerIDFatal(t),
			Addrs: []ma.Multiaddr{ma.StringCast("/ip4/45.1.0.1/tcp/4001")}})
	}
	earlier, err := json.Marshal(kuboconfig.BootstrapPeerStrings(nodes[1:3]))
	testkit.Must(t, err)
	members, err := ipfs.Members(s.o.Node)
	testkit.Must(t, err)
	members.Admit(nodes[2].ID, "")
	values := &memory{values: []pinset.Value{{Key: "public/" + self.String(), Data: earlier},
		{Key: "public/" + nodes[3].ID.String(), Data: earlier}}}
	s.o.Values = values
	testkit.Must(t, s.saveNodes(t.Context(), nodes[:1:1]))
	want := s.table().Put(self.String(), kuboconfig.BootstrapPeerStrings(nodes[:2]))
	if !reflect.DeepEqual(values.committed, []pinset.Op{want}) {
		t.Errorf("got the changes %v, want %v", values.committed, want)
	}
	testkit.Must(t, s.saveNodes(t.Context(), nodes))
	if len(values.committed) != 2 {
		t.Errorf("got the changes %v; a full list must remove that of a former member", values.committed)
	}
}
