package rpc

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/ipfs/boxo/ipld/merkledag"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/test/proxytest"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/providertest"
)

// A command on cold content needs few round trips, and fetches exactly its own blocks.
func TestRoundTripsOfColdCommands(t *testing.T) {
	content, o := providertest.NewContent(t), newRPCRig(t).options
	o.Node, o.Peers = ipfs.CopyNode(o.Node), proxytest.NewNetwork().Join(t, "cold")
	var provider *providertest.Provider
	provider, o.Node.Blocks = providertest.New(t, content, providertest.NewStore())
	o.Node.DAG = merkledag.NewDAGService(o.Node.Blocks)
	api, err := New(o)
	testkit.Must(t, err)
	server := httptest.NewServer(api.Clients)
	defer server.Close()
	for _, c := range []struct {
		command string
		root    ipld.Node
		blocks  int
	}{
		{"dag/export?", content.Tree(5, 5, 6), 181},
		{"dag/stat?progress=false", content.Tree(5, 5, 6), 181},
		{"get?", content.Tree(5, 5, 6), 181},
		{"refs?r=true", content.Tree(5, 8, 3), 166},
		{"refs?recursive&max-depth=1", content.Tree(40, 2), 41},
		{"refs?recursive&max-depth=2", content.Tree(40, 2, 1), 121},
		{"refs?", content.Tree(40, 2), 41},
		{"ls?", content.Tree(100, 1), 101},
		{"ls?size=false&resolve-type=false", content.Tree(100), 1},
		{"cat?", content.File(400), 404},
		{"cat?offset=204800", content.File(400), 203},
		{"cat?length=178176", content.File(400), 176},
	} {
		url := server.URL + "/api/v0/" + c.command + "&arg=" + c.root.Cid().String()
		cold, warm := proxytest.Do(t, http.MethodPost, url, nil),
			proxytest.Do(t, http.MethodPost, url, nil)
		if cold.StatusCode != http.StatusOK || len(cold.Text) != len(warm.Text) {
			t.Errorf("%s: status %d with %d bytes, and then %d",
				c.command, cold.StatusCode, len(cold.Text), len(warm.Text))
		}
		const budget = 16
		counts := provider.Take()
		t.Logf("%s: %+v", c.command, counts)
		if counts.RoundTrips > budget || counts.Blocks != c.blocks {
			t.Errorf("%s: want %d blocks in at most %d round trips", c.command, c.blocks, budget)
		}
	}
}
