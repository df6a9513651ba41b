package ipfs

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"testing"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/ipfs/cold"
	"github.com/underlay/underlay/test/testkit"
)

// This file makes the data of BenchmarkLargeStore. The leaves exist only in the lists of cold
// packs, whose objects are sparse files. The blocks with links are real.

const (
	largeLeafBytes  = 256 << 10
	largePackLeaves = 253
	largeFileLeaves = 174 // as in kubo's files
	largePinFiles   = 16
)

func largeLeaf(n int) multihash.Multihash {
	sum := sha256.Sum256(binary.BigEndian.AppendUint64(nil, uint64(n)))
	return append([]byte{multihash.SHA2_256, sha256.Size}, sum[:]...)
}

func largePlace(t testing.TB, dir string) *testPlace {
	return &testPlace{t: t, dir: filepath.Join(dir, "place")}
}

// makeLargeStore makes a repository whose index lacks the leaves, and returns its roots.
func makeLargeStore(t testing.TB, dir string, leaves int) (roots []byte) {
	place := largePlace(t, dir)
	testkit.Must(t, os.MkdirAll(place.dir, 0o700))
	node := place.open(filepath.Join(dir, "ipfs"))
	place.await("the place is listed", func() bool { return !place.status().Listed.IsZero() })
	place.stop()
	for first := 0; first < leaves; first += largeFileLeaves * largePinFiles {
		root := merkledag.NodeWithData(nil)
		for from := first; from < leaves && len(root.Links()) < largePinFiles; from += largeFileLeaves {
			file := merkledag.NodeWithData(nil)
			for n := from; n < min(leaves, from+largeFileLeaves); n++ {
				link := &ipld.Link{Cid: cid.NewCidV0(largeLeaf(n)), Size: largeLeafBytes}
				testkit.Must(t, file.AddRawLink("", link))
			}
			testkit.Must(t, node.DAG.Add(t.Context(), file))
			testkit.Must(t, root.AddNodeLink(fmt.Sprint(from), file))
		}
		testkit.Must(t, node.DAG.Add(t.Context(), root))
		roots = fmt.Appendln(roots, root.Cid())
	}
	store := place.status().Store
	closeNode(t, node)
	testkit.Must(t, os.MkdirAll(filepath.Join(place.dir, store, "packs"), 0o700))
	for first := 0; first < leaves; first += largePackLeaves {
		writeLargePack(t, dir, store, first, min(leaves, first+largePackLeaves))
	}
	return roots
}

// writeLargePack writes the pack of some leaves; docs/reference/formats.md describes its list.
func writeLargePack(t testing.TB, dir, store string, first, end int) {
	list, size := []byte("packlst2"), 26
	for n := first; n < end; n++ {
		hash := largeLeaf(n)
		list = append(append(append(list, byte(len(hash))), hash...), cid.DagProtobuf)
		for _, field := range []int{size + 39, largeLeafBytes, 0} {
			list = binary.BigEndian.AppendUint32(list, uint32(field))
		}
		list = append(list, 1) // a leaf
		size += 39 + largeLeafBytes
	}
	list = binary.BigEndian.AppendUint64(list, uint64(size))
	sum := crc32.Checksum(list, crc32.MakeTable(crc32.Castagnoli))
	list = binary.BigEndian.AppendUint32(list, sum)
	name := cold.NewName()
	listName := fmt.Sprintf("%08d-%d-%s.list", 1000+first/largePackLeaves, size, name)
	testkit.Must(t, os.WriteFile(filepath.Join(dir, "ipfs", blocks.Dir, "cold-"+store, listName), list,
		0o600))
	object := filepath.Join(dir, "place", store, "packs", name+".car")
	testkit.Must(t, os.WriteFile(object, nil, 0o600))
	testkit.Must(t, os.Truncate(object, int64(size)))
}
