package ordered

import (
	"bytes"
	"context"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/test/fuzztest"
	"github.com/underlay/underlay/test/testkit"
)

const (
	leafSize  = 256 << 10
	roundTrip = 30 * time.Millisecond
)

// distantLeaves has a file without data, whose inner nodes are at hand and whose leaves are not.
type distantLeaves map[cid.Cid]*Node

// add adds a node with so many equal children on each level, and returns it as a file.
func (s distantLeaves) add(widths ...int) []Child {
	node := &Node{Size: leafSize}
	if len(widths) > 0 {
		child := s.add(widths[1:]...)[0]
		for i := range widths[0] {
			node.Size = int64(i+1) * child.End
			node.Children = append(node.Children, Child{child.Cid, node.Size})
		}
	}
	c := blocks.NewBlock([]byte{byte(len(s))}).Cid()
	s[c] = node
	return []Child{{c, node.Size}}
}

func (s distantLeaves) Local(_ context.Context, c cid.Cid, _ int64) (*Node, bool) {
	return s[c], len(s[c].Children) > 0
}

func (s distantLeaves) Fetch(_ context.Context, c cid.Cid) (*Node, error) {
	if len(s[c].Children) == 0 {
		time.Sleep(roundTrip)
	} else {
		time.Sleep(time.Microsecond)
	}
	return s[c], nil
}

// The leaves keep the window, however many inner nodes follow them.
func TestCostOfAFileWithManyInnerNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const window, inner, leaves = 8, 174, 20
		source := distantLeaves{}
		file := source.add(inner, leaves)
		limits := &Limits{Window: window * leafSize, Shared: window * leafSize}
		r := Open(t.Context(), Options{Source: source, Limits: limits}, file, 0, file[0].End)
		began, pieces := time.Now(), 0
		for _, err := r.Next(); err != io.EOF; _, err = r.Next() {
			testkit.Must(t, err)
			pieces++
		}
		r.Close()
		trips := int(time.Since(began) / roundTrip)
		if pieces != inner*leaves || trips > inner*leaves/(window-2) || limits.Used() != 0 {
			t.Errorf("%d leaves took %d round trips, and %d bytes stay in use", pieces, trips, limits.Used())
		}
	})
}

// Readers that have stopped take the shared memory, but not that of another reader.
func TestEachReaderKeepsItsOwnWindow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		source := distantLeaves{}
		file := source.add(100)
		limits := &Limits{Window: 8 * leafSize, Own: 2 * leafSize, Shared: 9 * leafSize}
		var readers []*Reader
		for _, want := range []int64{8, 5, 2} {
			r := Open(t.Context(), Options{Source: source, Limits: limits}, file, 0, file[0].End)
			if _, err := r.Next(); err != nil || r.ahead != want*leafSize {
				t.Errorf("%d leaves are read ahead, want %d: %v", r.ahead/leafSize, want, err)
			}
			readers = append(readers, r)
		}
		for _, r := range readers {
			r.Close()
			r.Close()
		}
		if limits.Used() != 0 {
			t.Errorf("%d bytes stay in use", limits.Used())
		}
	})
}

// A truncation leaves an empty first child, which only a reader with CheckEmpty reads.
func TestEmptyFirstChildOfALaterNode(t *testing.T) {
	for check, want := range map[bool]int{false: 1, true: 0} {
		r := Reader{o: Options{CheckEmpty: check}}
		if got := r.remaining([]Child{{End: 0}, {End: 5}}, leafSize).next; got != want {
			t.Errorf("with CheckEmpty %t, the first child is %d, want %d", check, got, want)
		}
	}
}

func TestPlainLeafIsNotCopied(t *testing.T) {
	data := []byte("content")
	for _, message := range [][]byte{unixfs.FilePBData(data, 7), unixfs.WrapData(data)} {
		block := merkledag.NodeWithData(message)
		leaf, ok := plainLeaf(block)
		if !ok || &leaf.Data[0] != &block.RawData()[bytes.Index(block.RawData(), data)] {
			t.Errorf("%x: got %+v, %t", message, leaf, ok)
		}
	}
}

// plainLeaf accepts only leaves in which boxo finds the same data, and nothing else.
func FuzzPlainLeaf(f *testing.F) {
	data := []byte("content")
	link, _ := unixfs.SymlinkData("target")
	for _, message := range [][]byte{unixfs.FilePBData(data, 7), unixfs.FilePBData(data, 8),
		unixfs.WrapData(data), unixfs.FilePBDataWithStat(data, 7, 0o600, time.Unix(1, 0)), link} {
		fuzztest.Add(f, message)
	}
	f.Fuzz(func(t *testing.T, message []byte) {
		leaf, ok := plainLeaf(merkledag.NodeWithData(message))
		if !ok {
			return
		}
		info, err := unixfs.FSNodeFromBytes(message)
		testkit.Must(t, err)
		want, err := FileNode(info, nil)
		if err != nil || !bytes.Equal(leaf.Data, want.Data) || !info.ModTime().IsZero() {
			t.Errorf("got %q, but boxo finds %q at %v: %v", leaf.Data, want.Data, info.ModTime(), err)
		}
	})
}
