package mirrors

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"

	chunk "github.com/ipfs/boxo/chunker"
	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs/hamt"
	"github.com/ipfs/boxo/ipld/unixfs/importer"
	"github.com/ipfs/go-cid"
	cbor "github.com/ipfs/go-ipld-cbor"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/testkit"
)

// archive builds the versions of a source in its fixture's origin.
type archive struct {
	*fixture
	random *rand.Rand
	nodes  map[cid.Cid]ipld.Node // all that blocksOf has seen, also the lost ones
}

// shape returns a function that builds the next version of an archive.
type shape func(*archive) (next func() ipld.Node)

func (f *fixture) newArchive(seed uint64) *archive {
	return &archive{fixture: f, random: rand.New(rand.NewPCG(seed, 0)),
		nodes: make(map[cid.Cid]ipld.Node)}
}

func (a *archive) file(size int) ipld.Node {
	node := merkledag.NewRawNode(testkit.Noise(a.random.Uint64(), size))
	testkit.Must(a, a.origin.Add(a.ctx, node))
	return node
}

func (a *archive) files(count, size int) (all []ipld.Node) {
	for range count {
		all = append(all, a.file(size))
	}
	return all
}

func (a *archive) object(value any) ipld.Node {
	node, err := cbor.WrapObject(value, multihash.SHA2_256, -1)
	testkit.Must(a, err)
	testkit.Must(a, a.origin.Add(a.ctx, node))
	return node
}

// blocksOf returns the blocks that a path from the root reaches within a set, or all for nil.
func (a *archive) blocksOf(root ipld.Node, within blockSet) blockSet {
	found := make(blockSet)
	for next := []cid.Cid{root.Cid()}; len(next) > 0; next = next[1:] {
		c := next[0]
		if found[c] > 0 || within != nil && within[c] == 0 {
			continue
		}
		if a.nodes[c] == nil {
			node, err := a.origin.Get(a.ctx, c)
			testkit.Must(a, err)
			a.nodes[c] = node
		}
		found[c] = len(a.nodes[c].RawData())
		for _, link := range a.nodes[c].Links() {
			next = append(next, link.Cid)
		}
	}
	return found
}

// servedByEarlierRoot returns the pinned blocks below the root that a mirror's notes name.
func (a *archive) servedByEarlierRoot(got api.Mirror) blockSet {
	a.Helper()
	_, text, _ := strings.Cut(got.Notes, "/ipfs/")
	c, err := cid.Decode(text)
	if err != nil {
		a.Fatalf("the notes name no root: %+v", got)
	}
	root, err := a.origin.Get(a.ctx, c)
	testkit.Must(a, err)
	return a.blocksOf(root, a.pinned())
}

// sorted returns the blocks in an order that a seed can reproduce.
func (s blockSet) sorted() []cid.Cid {
	return slices.SortedFunc(maps.Keys(s),
		func(a, b cid.Cid) int { return bytes.Compare(a.Bytes(), b.Bytes()) })
}

// folders are 40, with a common licence. In each version some of them gain a file.
func folders(changed, added int) shape {
	return func(a *archive) func() ipld.Node {
		licence, entries := a.file(100), make([][]ipld.Node, 40)
		for i := range entries {
			entries[i] = append(a.files(3, 30_000), licence)
		}
		return func() ipld.Node {
			var all []ipld.Node
			for _, files := range entries {
				all = append(all, a.folder(honest, files...))
			}
			for _, i := range a.random.Perm(len(entries))[:changed] {
				entries[i] = append(entries[i], a.file(added))
			}
			return a.folder(honest, all...)
		}
	}
}

// sharded is one folder that gains files.
func sharded(width, files, added, size int) shape {
	return func(a *archive) func() ipld.Node {
		shard, err := hamt.NewShard(a.origin, width)
		testkit.Must(a, err)
		count := files
		return func() ipld.Node {
			for _, file := range a.files(count, size) {
				link, err := ipld.MakeLink(file)
				testkit.Must(a, err)
				testkit.Must(a, shard.SetLink(a.ctx, fmt.Sprint(a.random.Uint64()), link))
			}
			count = added
			root, err := shard.Node()
			testkit.Must(a, err)
			return root
		}
	}
}

// cborRecords are 4 MB in 50 pages, which gain a few bytes. With history, each root links to
// the previous one.
func cborRecords(history bool) shape {
	return func(a *archive) func() ipld.Node {
		record := func(size int) cid.Cid { return a.object(testkit.Noise(a.random.Uint64(), size)).Cid() }
		pages, fields := make([][]cid.Cid, 50), make(map[string]any)
		for i := range 200 {
			pages[i%50] = append(pages[i%50], record(20_000))
		}
		return func() ipld.Node {
			changed := a.random.IntN(len(pages))
			pages[changed] = slices.Insert(pages[changed], 0, record(8))
			var index []cid.Cid
			for _, page := range pages {
				index = append(index, a.object(page).Cid())
			}
			fields["index"] = a.object(index).Cid()
			root := a.object(fields)
			if history {
				fields["previous"] = root.Cid()
			}
			return root
		}
	}
}

// packages are 200 in 50 folders. Each version replaces one.
func packages(a *archive) func() ipld.Node {
	files := a.files(200, 10_000)
	return func() ipld.Node {
		files[a.random.IntN(len(files))] = a.file(10_000)
		var all []ipld.Node
		for some := range slices.Chunk(files, 4) {
			all = append(all, a.folder(honest, some...))
		}
		return a.folder(honest, all...)
	}
}

// movingFiles change their folders, and the folders their names.
func movingFiles(a *archive) func() ipld.Node {
	files := a.files(200, 20_000)
	return func() ipld.Node {
		files = append(files[5:], files[:5]...)
		var all []ipld.Node
		for some := range slices.Chunk(files, 4) {
			all = append(all, a.folder(honest, some...))
		}
		return a.folder(honest, all...)
	}
}

// appendedFile has leaves of dag-pb, as kubo's default.
func appendedFile(a *archive) func() ipld.Node {
	data := testkit.Noise(a.random.Uint64(), 2<<20)
	return func() ipld.Node {
		data = append(data, "one more line\n"...)
		root, err := importer.BuildDagFromReader(a.origin,
			chunk.NewSizeSplitter(bytes.NewReader(data), 8<<10))
		testkit.Must(a, err)
		return root
	}
}
