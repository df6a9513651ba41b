package ipfs

import (
	"bytes"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ipfs/boxo/ipld/merkledag"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/ipfs/kubo/core"
	"github.com/ipfs/kubo/repo"
	"github.com/multiformats/go-multihash"

	blockstore "github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/test/testkit"
)

// newConnector opens a node and a connector to it.
func newConnector(t testing.TB) (*Connector, *core.IpfsNode) {
	t.Helper()
	dir := t.TempDir() + "/ipfs"
	node := openNode(t, dir)
	return NewConnector(node, newPins(t, node), dir), node
}

func TestResolve(t *testing.T) {
	conn, node := newConnector(t)
	tr := addTree(t, node, "paths")
	record := jsonBlock(t, fmt.Sprintf(`{"leaf":{"/":"%s"},"text":"inside"}`, tr.left.Cid()))
	testkit.Must(t, node.Blocks.AddBlock(t.Context(), record))
	root := tr.root.Cid().String()
	for _, r := range []struct {
		name, path string
		want       cid.Cid // undefined: an error that contains says
		says       string
	}{
		{"bare CID", root, tr.root.Cid(), ""},
		{"IPFS path of a root", "/ipfs/" + root, tr.root.Cid(), ""},
		{"bare CID and link", root + "/paths left", tr.left.Cid(), ""},
		{"IPFS path of a link", "/ipfs/" + root + "/paths right", tr.right.Cid(), ""},
		{"link in another codec", "/ipfs/" + record.Cid().String() + "/leaf", tr.left.Cid(), ""},
		{"no such link", "/ipfs/" + root + "/absent", cid.Undef, "absent"},
		{"inside a block", "/ipfs/" + record.Cid().String() + "/text", cid.Undef, "inside a block"},
		{"no CID", "not-a-cid", cid.Undef, "not-a-cid"},
		{"no CID in an IPFS path", "/ipfs/not-a-cid", cid.Undef, "not-a-cid"},
		{"empty", "", cid.Undef, "parse path"},
		{"unknown namespace", "/ftp/" + root, cid.Undef, "parse path"},
	} {
		t.Run(r.name, func(t *testing.T) {
			got, err := conn.Resolve(within(t, 10*time.Second), r.path)
			if r.want.Defined() {
				if err != nil || got.Cid != r.want {
					t.Errorf("got %s, %v; want %s", got, err, r.want)
				}
				return
			}
			if err == nil || !strings.Contains(err.Error(), r.says) {
				t.Errorf("got %s, %v; want an error with %q", got, err, r.says)
			}
		})
	}
}

// jsonBlock makes a block in the codec dag-json.
func jsonBlock(t testing.TB, text string) blocks.Block {
	t.Helper()
	c, err := cid.Prefix{Version: 1, Codec: cid.DagJSON, MhType: multihash.SHA2_256, MhLength: -1}.Sum(
		[]byte(text))
	testkit.Must(t, err)
	block, err := blocks.NewBlockWithCid([]byte(text), c)
	testkit.Must(t, err)
	return block
}

func TestRepoStat(t *testing.T) {
	conn, node := newConnector(t)
	before, err := conn.RepoStat(t.Context())
	if err != nil || before.StorageMax < before.RepoSize || before.StorageMax == 0 {
		t.Fatalf("empty repository: %+v, %v", before, err)
	}
	testkit.Must(t, node.DAG.Add(t.Context(), merkledag.NewRawNode(make([]byte, 1<<20))))
	after, err := conn.RepoStat(t.Context())
	if err != nil || after.RepoSize < before.RepoSize+1<<20 || after.StorageMax < after.RepoSize {
		t.Errorf("was %+v, is %+v with a MiB more, %v", before, after, err)
	}
	conn.dir += "/absent"
	if _, err := conn.RepoStat(t.Context()); err == nil || !strings.Contains(err.Error(), conn.dir) {
		t.Errorf("measuring an absent directory gives %v", err)
	}
}

// The placement of pins uses this value. The peer's connector has a copy of the node, with another
// repository.
func TestRepoStatKeepsToTheLimits(t *testing.T) {
	const most = 50 << 20
	dir := t.TempDir() + "/ipfs"
	node := openNode(t, dir)
	pins := newPins(t, node)
	NewMaintainer(node, pins, slog.New(slog.DiscardHandler)).Limit(blockstore.Limits{Max: most})
	wrapped := CopyNode(node)
	cached := bytes.Repeat([]byte("read by a visitor"), 1<<16)
	if err := node.Blockstore.Put(blockstore.CacheOnly(t.Context()),
		blocks.NewBlock(cached)); err != nil {
		t.Fatal(err)
	}
	wrapped.Repo = struct{ repo.Repo }{node.Repo}
	size, err := NewConnector(wrapped, pins, dir).RepoStat(t.Context())
	if err != nil || size.RepoSize > uint64(len(cached)) || size.StorageMax > most+10_000 ||
		size.StorageMax < most*99/100 {
		t.Errorf("%+v, %v", size, err)
	}
}

func TestConnectorDescribesItsNode(t *testing.T) {
	conn, node := newConnector(t)
	if got := Addrs(node)[0].String(); !strings.HasPrefix(got, "/ip4/127.0.0.1/tcp/") ||
		!strings.HasSuffix(got, node.Identity.String()) {
		t.Errorf("address is %s", got)
	}
	other := newNode(t)
	testkit.Connect(t, node.PeerHost, other.PeerHost)
	if peers, err := conn.SwarmPeers(t.Context()); err != nil ||
		!slices.Contains(peers, other.Identity) {
		t.Errorf("swarm peers %v, %v", peers, err)
	}
}
