package sparse

import (
	"bytes"
	"context"
	"slices"
	"testing"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	kuboconfig "github.com/ipfs/kubo/config"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/underlay/underlay/test/fuzztest"
	"github.com/underlay/underlay/test/testkit"
)

// oneBlock is a store with a single block.
type oneBlock struct{ blocks.Block }

func (s oneBlock) Get(_ context.Context, c cid.Cid) (blocks.Block, error) {
	if c != s.Cid() {
		return nil, ipld.ErrNotFound{Cid: c}
	}
	return s.Block, nil
}

// oneNode returns its node for any CID.
type oneNode struct {
	ipld.NodeGetter
	node ipld.Node
}

func (g oneNode) Get(context.Context, cid.Cid) (ipld.Node, error) { return g.node, nil }

func field(number protowire.Number, parts ...[]byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(nil, number, protowire.BytesType),
		slices.Concat(parts...))
}

// link returns an encoded link. size is the varint of its size.
func link(hash []byte, name string, size ...byte) []byte {
	return field(2, field(1, hash), field(2, []byte(name)), []byte{0x18}, size)
}

// oddFolders returns the blocks that boxo would not encode again as they are, or shards.
func oddFolders() map[string][]byte {
	hash, data := unixfs.EmptyDirNode().Cid().Bytes(), field(1, unixfs.FolderPBData())
	shard, _ := unixfs.HAMTShardData(nil, 256, 0x22) // it cannot fail
	return map[string][]byte{
		"unsorted":         slices.Concat(link(hash, "c", 4), link(hash, "a", 4), data),
		"a name twice":     slices.Concat(link(hash, "a", 4), link(hash, "a", 4), data),
		"an empty name":    slices.Concat(link(hash, "", 4), data),
		"a padded size":    slices.Concat(link(hash, "a", 0x84, 0), data),
		"a negative size":  slices.Concat(link(hash, "a", protowire.AppendVarint(nil, 1<<63)...), data),
		"no size":          slices.Concat(field(2, field(1, hash), field(2, []byte("a"))), data),
		"bytes after CIDs": slices.Concat(link(append(slices.Clone(hash), 0), "a", 4), data),
		"data first":       slices.Concat(data, link(hash, "a", 4)),
		"no data":          link(hash, "a", 4),
		"a shard":          field(1, shard),
		"a file":           field(1, unixfs.FilePBData(nil, 0)),
	}
}

func openOn(t *testing.T, conf *kuboconfig.Config, block []byte, paths ...string) *Tree {
	stored := blocks.NewBlock(block)
	return Open(t.Context(), oneBlock{stored}, conf, stored.Cid(), paths)
}

func TestOddFoldersStayWhole(t *testing.T) {
	for name, block := range oddFolders() {
		if tree := openOn(t, new(kuboconfig.Config), block, "/b"); len(tree.nodes) > 0 {
			t.Errorf("%s: the folder is sparse", name)
		}
	}
	plain, conf := unixfs.EmptyDirNode().RawData(), new(kuboconfig.Config)
	conf.Import.UnixFSPBNodeFieldOrder = *kuboconfig.NewOptionalString(
		kuboconfig.PBNodeFieldOrderDataFirst)
	if tree := openOn(t, conf, plain, "/b"); len(tree.nodes) > 0 {
		t.Error("a folder is sparse, although its next version has another order of fields")
	}
}

func TestNamedTopFolderStaysWhole(t *testing.T) {
	for _, top := range []string{"", "/", "//", "/a/.."} {
		tree := openOn(t, new(kuboconfig.Config), unixfs.EmptyDirNode().RawData(), top)
		if len(tree.nodes) > 0 {
			t.Errorf("%q: the folder is sparse", top)
		}
	}
}

func TestMergeRefusesAnUnnamedEntry(t *testing.T) {
	tree := openOn(t, new(kuboconfig.Config), unixfs.EmptyDirNode().RawData(), "/named")
	result := unixfs.EmptyDirNode()
	testkit.Must(t, result.AddNodeLink("other", unixfs.EmptyDirNode()))
	if _, _, err := tree.Merge(t.Context(), oneNode{node: result}, result); err == nil {
		t.Error("the merge has succeeded")
	}
}

// A change of a sparse folder gives the bytes that boxo gives the whole one.
func FuzzMerge(f *testing.F) {
	plain := unixfs.EmptyDirNode()
	for _, name := range []string{"a", "b", "d", "e"} {
		testkit.Must(f, plain.AddNodeLink(name, merkledag.NewRawNode([]byte(name))))
	}
	fuzztest.Add(f, plain.RawData())
	for _, block := range oddFolders() {
		fuzztest.Add(f, block)
	}
	f.Fuzz(func(t *testing.T, block []byte) {
		tree := openOn(t, new(kuboconfig.Config), block, "/b", "/c", "/z")
		if len(tree.nodes) == 0 {
			return
		}
		edit := func(folder ipld.Node) ipld.Node {
			node := folder.Copy().(*merkledag.ProtoNode)
			for _, name := range []string{"b", "c", "z"} {
				if node.RemoveNodeLink(name) != nil {
					testkit.Must(t, node.AddNodeLink(name, unixfs.EmptyDirNode()))
				}
			}
			return node
		}
		whole, err := merkledag.DecodeProtobuf(block)
		testkit.Must(t, err)
		want, result := edit(whole), edit(tree.nodes[tree.Root])
		change, merged, err := tree.Merge(t.Context(), oneNode{node: result}, result)
		testkit.Must(t, err)
		size, _ := want.Size()
		if !bytes.Equal(merged[0].RawData(), want.RawData()) || change.Size != size {
			t.Errorf("got %x of size %d, want %x of %d", merged[0].RawData(), change.Size,
				want.RawData(), size)
		}
	})
}
