package gateway

import (
	"bytes"
	"net/http"
	"strings"
	"testing"

	"github.com/ipfs/boxo/blockservice"
	"github.com/ipfs/boxo/exchange/offline"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/gateway/policy"
	"github.com/underlay/underlay/test/testkit/providertest"
)

// A cold response needs few round trips, and fetches exactly its own blocks, each of them once.
func TestRoundTripsOfColdResponses(t *testing.T) {
	content := providertest.NewContent(t)
	node, holder, rules := newNode(t, false, nil), newNode(t, false, nil),
		policy.Open(policy.Options{})
	var provider *providertest.Provider
	provider, node.Blocks = providertest.New(t, content, node.Blockstore)
	holder.Blocks = blockservice.New(content.Store, offline.Exchange(content.Store))
	cold := start(t, Options{Node: node, Policy: rules})
	warm := start(t, Options{Node: holder, Policy: rules})
	const shards = 188 // of 600 files
	for _, c := range []struct {
		name          string
		root          ipld.Node
		query, denied string
		blocks        int
	}{
		{"CAR of a folder", content.Tree(5, 5, 6), "?format=car", "", 181},
		{"CAR of a part", content.Tree(2, 100), "/1?format=car", "", 102},
		{"CAR of a file", content.File(400), "?format=car&car-dups=y", "", 404},
		{"CAR of a block", content.File(50), "?format=car&dag-scope=block", "", 1},
		{"entity of a file", content.File(400), "?format=car&dag-scope=entity", "", 404},
		{"entity of a folder", content.Tree(50), "?format=car&dag-scope=entity", "", 1},
		{"entity of shards", content.Sharded(600), "?format=car&dag-scope=entity", "", shards},
		{"range", content.File(400), "?format=car&entity-bytes=102400:204799", "", 103},
		{"range from the end", content.File(400), "?format=car&entity-bytes=-102401:-1025", "", 103},
		{"TAR", content.Tree(5, 5, 6), "?format=tar", "", 181},
		{"TAR of a file", content.File(400), "?format=tar", "", 404},
		{"TAR of shards", content.Sharded(600), "?format=tar", "", 600 + shards},
		{"TAR with a denied path", content.Tree(2, 100), "?format=tar", "/1", 103},
		{"ZIP", content.Tree(5, 5, 6), "/?download=zip", "", 181},
		{"ZIP of shards", content.Sharded(600), "/?download=zip", "", 600 + shards},
		{"ZIP with a denied path", content.Tree(2, 100), "/?download=zip", "/1", 102},
		{"listing", content.Tree(400, 1), "/", "", 401},
		{"listing of shards", content.Sharded(600), "/", "", 600 + shards},
	} {
		path := "/ipfs/" + c.root.Cid().String()
		if c.denied != "" {
			deny(t, rules, path+c.denied)
		}
		got, want := ask(t, "GET", cold.url+path+c.query), ask(t, "GET", warm.url+path+c.query)
		if got.StatusCode != http.StatusOK || len(got.body) != len(want.body) ||
			strings.Contains(c.query, "car") && !bytes.Equal(got.body, want.body) { // others have times
			t.Errorf("%s: %s with %d bytes, want the %d of a holder",
				c.name, got.Status, len(got.body), len(want.body))
		}
		const budget = 16
		counts := provider.Take()
		t.Logf("%s: %+v", c.name, counts)
		if counts.RoundTrips > budget || counts.Blocks != c.blocks {
			t.Errorf("%s: want %d blocks in at most %d round trips", c.name, c.blocks, budget)
		}
	}
}
