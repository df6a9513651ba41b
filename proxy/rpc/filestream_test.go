package rpc

import (
	"archive/tar"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	"github.com/ipfs/boxo/ipld/unixfs/hamt"
	cmds "github.com/ipfs/go-ipfs-cmds"
	cmdshttp "github.com/ipfs/go-ipfs-cmds/http"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/ipfs/kubo/commands"
	"github.com/ipfs/kubo/core"
	corecommands "github.com/ipfs/kubo/core/commands"
	dagcommands "github.com/ipfs/kubo/core/commands/dag"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/proxy/fault"
	"github.com/underlay/underlay/test/proxytest"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/filetest"
)

// stockCommands returns the URL of kubo's own cat, get and dag/export, without patches.
func (r *writeRig) stockCommands() string {
	root := &cmds.Command{Options: corecommands.Root.Options, Subcommands: map[string]*cmds.Command{
		"cat": corecommands.CatCmd, "get": corecommands.GetCmd,
		"dag": {Subcommands: map[string]*cmds.Command{"export": dagcommands.DagExportCmd}}}}
	env := &commands.Context{ReqLog: new(commands.ReqLog),
		ConstructNode: func() (*core.IpfsNode, error) { return r.node, nil }}
	server := httptest.NewServer(cmdshttp.NewHandler(env, root, cmdshttp.NewServerConfig()))
	r.t.Cleanup(server.Close)
	return server.URL + "/"
}

// claiming stores a node of a file with the given sizes of its children.
func (r *writeRig) claiming(sizes []uint64, children ...ipld.Node) ipld.Node {
	info, node := unixfs.NewFSNode(unixfs.TFile), new(merkledag.ProtoNode)
	for _, size := range sizes {
		info.AddBlockSize(size)
	}
	for _, child := range children {
		testkit.Must(r.t, node.AddNodeLink("", child))
	}
	encoded, err := info.GetBytes()
	testkit.Must(r.t, err)
	node.SetData(encoded)
	testkit.Must(r.t, r.node.DAG.Add(r.t.Context(), node))
	return node
}

// oddFiles returns files with wrong sizes, and with other nodes than those of a file.
func (r *writeRig) oddFiles() map[string]ipld.Node {
	a, b, empty := r.fileNode("first"), r.fileNode("second"), r.fileNode("")
	data, _ := unixfs.SymlinkData("link")
	link, folder := merkledag.NodeWithData(data), unixfs.EmptyDirNode()
	raw, err := merkledag.NewRawNodeWPrefix([]byte("raw bytes"), merkledag.V1CidPrefix())
	testkit.Must(r.t, err)
	prefix := merkledag.V1CidPrefix()
	prefix.MhType = multihash.IDENTITY
	long, err := merkledag.NewRawNodeWPrefix(make([]byte, 200), prefix)
	testkit.Must(r.t, err)
	testkit.Must(r.t, r.node.DAG.AddMany(r.t.Context(), []ipld.Node{link, folder, raw}))
	return map[string]ipld.Node{
		"repeated leaves":    r.fileNode("", a, b, a, r.fileNode("", a, b), r.fileNode("", a, b)),
		"empty leaves":       r.fileNode("", r.fileNode("", empty, a), r.fileNode("", b, empty)),
		"short claim":        r.claiming([]uint64{5, 2, 5}, a, b, a),
		"long claim":         r.claiming([]uint64{5, 9, 5}, a, b, a),
		"hidden first leaf":  r.claiming([]uint64{0, 6}, a, b),
		"hidden inner leaf":  r.fileNode("", a, r.claiming([]uint64{0, 5}, b, a)),
		"hidden last leaf":   r.fileNode("", a, r.claiming([]uint64{5, 0}, a, b)),
		"hidden file":        r.claiming([]uint64{0}, a),
		"node without sizes": r.claiming([]uint64{5, 11}, a, r.claiming(nil, a, b)),
		"symlink":            r.claiming([]uint64{5, 4}, a, link),
		"folder":             r.claiming([]uint64{5, 4}, a, folder),
		"raw leaf":           r.claiming([]uint64{5, 9}, a, raw),
		"long inline leaf":   r.claiming([]uint64{5, 200}, a, long),
	}
}

// randomFile stores a file of random shape, in which some nodes claim wrong sizes. It returns the
// size that the root claims.
func (r *writeRig) randomFile(random *rand.Rand, depth int) (ipld.Node, uint64) {
	if depth == 0 {
		data := testkit.Noise(random.Uint64(), random.IntN(9))
		return r.fileNode(string(data)), uint64(len(data))
	}
	var children []ipld.Node
	var sizes []uint64
	var total uint64
	for range 1 + random.IntN(3) {
		child, size := r.randomFile(random, random.IntN(depth))
		if random.IntN(10) == 0 {
			size = random.Uint64N(9)
		}
		children, sizes, total = append(children, child), append(sizes, size), total+size
	}
	return r.claiming(sizes, children...), total
}

// streamOutcome describes a response.
type streamOutcome struct {
	Status              int
	Length, Text, Error string
}

// outcomeOf leaves out the times of an archive.
func outcomeOf(t *testing.T, url string) streamOutcome {
	got := proxytest.Do(t, http.MethodPost, url, nil)
	text := got.Text
	if got.Header.Get("Content-Type") == "application/x-tar" {
		text = ""
		archive := tar.NewReader(strings.NewReader(got.Text))
		header, err := archive.Next()
		for ; err == nil; header, err = archive.Next() {
			content, _ := io.ReadAll(archive) // Next fails too
			text += fmt.Sprintln(header.Name, header.Mode, header.Size, content)
		}
		text += fmt.Sprint(errors.Is(err, io.EOF))
	}
	return streamOutcome{got.StatusCode, got.Header.Get("X-Content-Length"), text,
		got.Trailer.Get(fault.StreamError)}
}

// streamComparer returns a function that compares a response with that of kubo's own command.
func (r *writeRig) streamComparer(t *testing.T) func(name, query string) {
	stock := r.stockCommands()
	return func(name, query string) {
		t.Helper()
		got, want := outcomeOf(t, r.ours+query), outcomeOf(t, stock+query)
		if want.Error != "" && strings.HasPrefix(query, "cat") && strings.HasPrefix(got.Text, want.Text) {
			want.Text = got.Text // kubo drops up to 4 KiB before an error
		}
		if got != want {
			t.Errorf("%s, %s:\n got %#.300v\nwant %#.300v", name, query, got, want)
		}
	}
}

func TestStreamsAreKubos(t *testing.T) {
	t.Parallel()
	r := newWriteRig(t)
	compare := r.streamComparer(t)
	random := rand.New(rand.NewPCG(testkit.Seed(t), 0))
	for range 40 {
		file, size := r.randomFile(random, 3)
		from := fmt.Sprint("cat?offset=", random.Uint64N(max(size, 1)))
		for _, query := range []string{"cat?", from, fmt.Sprint(from, "&length=", random.IntN(20))} {
			compare("random file", query+"&arg="+file.Cid().String())
		}
	}
	queries := []string{"cat?", "cat?offset=7", "cat?offset=3&length=9", "get?", "dag/export?"}
	for name, file := range r.oddFiles() {
		for _, query := range queries {
			compare(name, query+"&arg="+file.Cid().String())
		}
	}
	for _, shape := range filetest.Shapes() {
		if shape.Size < filetest.Chunk {
			r.put("/"+strings.NewReplacer(" ", "-", ",", "").Replace(shape.Name), shape)
		}
	}
	shard, err := hamt.NewShard(r.node.DAG, 8)
	testkit.Must(t, err)
	for i := range 40 {
		file := r.fileNode("", r.fileNode(fmt.Sprint(i%10)), r.fileNode(fmt.Sprint(i/10)))
		testkit.Must(t, shard.Set(t.Context(), fmt.Sprint(i), file))
	}
	sharded, err := shard.Node()
	testkit.Must(t, err)
	var record struct{ Cid map[string]string }
	r.uploadTo(r.kubo+"dag/put", fmt.Sprintf(`{"shapes": {"/": %q}, "z": [{"/": %q}]}`,
		r.stat("/").Hash, sharded.Cid())).Decode(t, &record)
	compare("all shapes", "get?arg="+r.stat("/").Hash)
	compare("shards", "get?arg="+sharded.Cid().String())
	compare("record", "dag/export?arg="+record.Cid["/"])

	absent := r.fileNode("absent")
	incomplete := r.fileNode("", r.fileNode("", r.fileNode("present")), r.fileNode("", absent))
	testkit.Must(t, r.node.Blockstore.DeleteBlock(t.Context(), absent.Cid()))
	for _, query := range queries {
		compare("missing leaf", query+"&offline=true&arg="+incomplete.Cid().String())
	}
}

func TestTimeoutOfAnExportNamesTheMissingBlock(t *testing.T) {
	t.Parallel()
	r := newWriteRig(t)
	absent := r.fileNode("absent")
	file := r.fileNode("", r.fileNode("present"), absent).Cid()
	testkit.Must(t, r.node.Blockstore.DeleteBlock(t.Context(), absent.Cid()))
	var got streamOutcome
	// On a busy machine, a short timeout may end before the walk has reached the block.
	for timeout := 50 * time.Millisecond; timeout < 20*time.Second; timeout *= 4 {
		url := fmt.Sprintf("%sdag/export?arg=%s&timeout=%s", r.ours, file, timeout)
		if got = outcomeOf(t, url); strings.Contains(got.Error, absent.Cid().String()) {
			return
		}
	}
	t.Errorf("status %d, error %q; want it to name %s", got.Status, got.Error, absent.Cid())
}
