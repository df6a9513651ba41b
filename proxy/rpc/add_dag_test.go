package rpc

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/boxo/files"
	"github.com/ipfs/boxo/ipld/merkledag"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	cmds "github.com/ipfs/go-ipfs-cmds"
	"github.com/ipfs/kubo/core"
	corecommands "github.com/ipfs/kubo/core/commands"

	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/proxy/fault"
	"github.com/underlay/underlay/test/proxytest"
	"github.com/underlay/underlay/test/testkit"
)

// meteredStore counts the calls to a blockstore, and can fill up.
type meteredStore struct {
	blockstore.Blockstore
	puts, stored, reads atomic.Int32
	full                atomic.Bool
}

func (s *meteredStore) Put(ctx context.Context, b blocks.Block) error {
	return s.PutMany(ctx, []blocks.Block{b})
}

func (s *meteredStore) PutMany(ctx context.Context, all []blocks.Block) error {
	if s.full.Load() {
		return syscall.ENOSPC
	}
	s.puts.Add(1)
	s.stored.Add(int32(len(all)))
	return s.Blockstore.PutMany(ctx, all)
}

func (s *meteredStore) Get(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	s.reads.Add(1)
	return s.Blockstore.Get(ctx, c)
}

func withMeter(node *core.IpfsNode) (*core.IpfsNode, *meteredStore) {
	store := &meteredStore{Blockstore: node.BaseBlocks}
	node = ipfs.CopyNode(node)
	node.BaseBlocks = store
	return node, store
}

// emitterFunc passes each event of an add to a function.
type emitterFunc struct {
	cmds.ResponseEmitter
	emit func(*corecommands.AddEvent)
}

func (e emitterFunc) Emit(value any) error {
	e.emit(value.(*corecommands.AddEvent))
	return nil
}

// runAdd runs an implementation of add, and returns its output and its error as lines. It checks
// that each reported DAG is stored at that moment.
func runAdd(t *testing.T, run cmds.Function, node *core.IpfsNode, content files.Node,
	options cmds.OptMap) (lines []string) {
	t.Helper()
	req, err := cmds.NewRequest(t.Context(), []string{"add"}, options, nil,
		files.NewMapDirectory(map[string]files.Node{"top": content}), corecommands.Root)
	if err == nil {
		err = req.FillDefaults()
	}
	if err != nil {
		t.Fatal(err)
	}
	local := offlineDAG(node.Blockstore)
	out := emitterFunc{emit: func(e *corecommands.AddEvent) {
		lines = append(lines, fmt.Sprintf("%+v", *e))
		if e.Hash == "" || options["only-hash"] == true {
			return
		}
		err := merkledag.FetchGraph(t.Context(), cid.MustParse(e.Hash), local, merkledag.Concurrency(1))
		if err != nil {
			t.Errorf("%v: %s is reported, but: %v", options, e.Name, err)
		}
	}}
	err = run(req, out, kubo{}.context(func() (*core.IpfsNode, error) { return node, nil }))
	return append(lines, fmt.Sprint(err))
}

func ownAdd() cmds.Function {
	patchCommands()
	return corecommands.Root.Subcommands["add"].Run
}

// seededTree has folders with 20 small files each, and the other entries.
func seededTree(seed uint64, folders int, others ...files.DirEntry) files.Directory {
	for i := range uint64(folders) {
		inner := make(map[string]files.Node)
		for j := range uint64(20) {
			inner[fmt.Sprint(j)] = files.NewBytesFile(testkit.Noise(seed<<16+i<<8+j, int(20+50*j)))
		}
		others = append(others, files.FileEntry(fmt.Sprint(i), files.NewMapDirectory(inner)))
	}
	return files.NewSliceDirectory(others)
}

func TestAddEqualsKubos(t *testing.T) {
	node, _ := newNode(t)
	file := func(name string, data []byte) files.DirEntry {
		return files.FileEntry(name, files.NewBytesFile(data))
	}
	for row, options := range []cmds.OptMap{
		{}, {"progress": true, "chunker": "size-100"}, {"cid-version": 1, "wrap-with-directory": true},
		{"inline": true, "inline-limit": 100}, {"max-directory-links": 5, "max-hamt-fanout": 8},
		{"mode": uint(0o750), "mtime": int64(1000)}, {"only-hash": true}, {"empty-dirs": false},
		{"pin": false, "offline": true, "trickle": true}, {"hash": "md5"}, {"chunker": "unknown"},
	} {
		seed := uint64(row)
		for name, content := range map[string]func() files.Node{
			"a file":          func() files.Node { return files.NewBytesFile(testkit.Noise(seed, 300)) },
			"a link":          func() files.Node { return files.NewLinkFile(fmt.Sprint(seed), nil) },
			"an empty folder": func() files.Node { return seededTree(seed, 0) },
			"a name twice": func() files.Node {
				return seededTree(seed, 0, file("a", []byte("1")), file("a", []byte("2")))
			},
			"a tree": func() files.Node {
				return seededTree(seed, 2, file("empty", nil), file("empty too", nil),
					file("the bytes of a folder", []byte("\x0a\x02\x08\x01")),
					files.FileEntry("folder", seededTree(seed, 0)),
					files.FileEntry("link", files.NewLinkFile("empty", nil)))
			},
		} {
			got := runAdd(t, ownAdd(), node, content(), options)
			want := runAdd(t, corecommands.AddCmd.Run, node, content(), options)
			if !slices.Equal(got, want) {
				t.Errorf("%s with %v:\n%q\nkubo has:\n%q", name, options, got, want)
			}
		}
	}
}

// The adds are silent, because the delay of their output would end batches at any time.
func TestCostOfAdds(t *testing.T) {
	node, _ := newNode(t)
	for _, row := range []struct {
		name                string
		content             files.Node
		puts, stored, reads int32
	}{
		{"a small file", files.NewBytesFile([]byte("small")), 1, 3, 1},
		{"300 files in 15 folders", seededTree(1, 15), 2, 317, 15},
		{"the same again", seededTree(1, 15), 2, 317, 15},
	} {
		node, store := withMeter(node)
		lines := runAdd(t, ownAdd(), node, row.content, cmds.OptMap{"silent": true})
		puts, stored, reads := store.puts.Load(), store.stored.Load(), store.reads.Load()
		failed := !slices.Contains(lines, "<nil>")
		if failed || puts > row.puts || stored > row.stored || reads > row.reads {
			t.Errorf("%s: %d puts of %d blocks, and %d reads; the budgets are %d, %d and %d: %q",
				row.name, puts, stored, reads, row.puts, row.stored, row.reads, lines)
		}
	}
}

func TestAddingATreeAgainRepairsIt(t *testing.T) {
	node, dir := newNode(t)
	content := testkit.Noise(99, 1000)
	add := func() []string { // it reads all blocks
		victim := files.FileEntry("victim", files.NewBytesFile(content))
		return runAdd(t, ownAdd(), node, seededTree(1, 2, victim), cmds.OptMap{})
	}
	want := add()
	names, _ := fs.Glob(os.DirFS(dir), "packs/kept-*.car")
	if len(names) != 1 {
		t.Fatalf("the packs are %q", names)
	}
	name := filepath.Join(dir, names[0])
	pack := testkit.ReadFile(t, name)
	pack[bytes.Index(pack, content)]++
	if err := os.WriteFile(name, pack, 0o600); err != nil {
		t.Fatal(err)
	}
	if got := add(); !slices.Equal(got, want) {
		t.Errorf("the second add returns %q, want %q", got, want)
	}
}

// A client that waits for a file of a folder gets the error of its batch, and never the file.
func TestFullStoreEndsAnAddThatWaitsForItsClient(t *testing.T) {
	t.Parallel()
	r := newRPCRig(t)
	node, store := withMeter(r.node)
	k, err := newKubo(r.options)
	if err != nil {
		t.Fatal(err)
	}
	r.Server = proxytest.Serve(t, proxytest.Listen(t), withAcks(k.onRepo(r.options.Repo, node)),
		time.Second)
	s := r.send("wrap-with-directory=true")
	s.File("one", "first file")
	s.File("two", "second file")
	var first corecommands.AddEvent
	if err := json.Unmarshal([]byte(s.Line()), &first); err != nil || first.Name != "one" {
		t.Fatalf("the first event is %+v, %v", first, err)
	}
	store.full.Store(true)
	s.File("three", "third file")
	got := <-s.Response
	if got.Response == nil || got.StatusCode != http.StatusOK || strings.Contains(got.Text, "two") ||
		got.Trailer.Get(fault.StreamError) != syscall.ENOSPC.Error() {
		t.Errorf("the response is %+v, %s", got.Response, got.Text)
	}
}
