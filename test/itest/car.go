package itest

import (
	"bytes"
	"errors"
	"fmt"
	"testing"

	"github.com/ipfs/boxo/ipld/merkledag"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/test/testkit"
)

// dagShape describes a DAG for tests. Roots link to branches, which link to leaves, and all blocks
// are different. Another seed gives other blocks.
type dagShape struct {
	seed                          uint64
	roots, branches, leaves, size int  // leaves per branch, branches per root, bytes per leaf
	partial                       bool // the CAR file omits the leaves
}

// blocks returns the number of blocks.
func (d dagShape) blocks() int { return d.roots * (1 + d.branches*(1+d.leaves)) }

func (d dagShape) leaf(root, branch, n int) *merkledag.RawNode {
	content := make([]byte, d.size)
	copy(content, fmt.Sprintf("%x, %d, %d, %d", d.seed, root, branch, n))
	return merkledag.NewRawNode(content)
}

func (d dagShape) branch(root, branch int) (*merkledag.ProtoNode, error) {
	var children []ipld.Node
	for n := range d.leaves {
		children = append(children, d.leaf(root, branch, n))
	}
	return parent(children)
}

func (d dagShape) root(root int) (*merkledag.ProtoNode, error) {
	var children []ipld.Node
	for n := range d.branches {
		child, err := d.branch(root, n)
		if err != nil {
			return nil, err
		}
		children = append(children, child)
	}
	return parent(children)
}

func parent(children []ipld.Node) (*merkledag.ProtoNode, error) {
	node := merkledag.NodeWithData(nil)
	err := node.SetCidBuilder(cid.V1Builder{Codec: cid.DagProtobuf, MhType: multihash.SHA2_256})
	for n, child := range children {
		err = errors.Join(err, node.AddNodeLink(fmt.Sprintf("%06d", n), child))
	}
	return node, err
}

// car returns the DAG as a CAR file, and the CIDs of its roots.
func (d dagShape) car() (file []byte, cids []string, err error) {
	var roots []cid.Cid
	var all []blocks.Block
	for r := range d.roots {
		root, err := d.root(r)
		if err != nil {
			return nil, nil, err
		}
		roots, cids = append(roots, root.Cid()), append(cids, root.Cid().String())
		all = append(all, root)
		for b := range d.branches {
			branch, err := d.branch(r, b)
			if err != nil {
				return nil, nil, err
			}
			all = append(all, branch)
			for n := 0; n < d.leaves && !d.partial; n++ {
				all = append(all, d.leaf(r, b, n))
			}
		}
	}
	return testkit.CAR(roots, all), cids, nil
}

// mustCAR is car for a test that cannot go on without the file.
func (d dagShape) mustCAR(t testing.TB) []byte {
	t.Helper()
	car, _, err := d.car()
	if err != nil {
		t.Fatal(err)
	}
	return car
}

// importDAG imports the DAG through a peer, and returns the CIDs of its roots. It fails if the
// response reports an error for any root. query may have `pin-roots=false`.
func (p *Peer) importDAG(d dagShape, query string) ([]string, error) {
	car, cids, err := d.car()
	if err != nil {
		return nil, err
	}
	answer, err := p.Upload("dag/import?"+query, car)
	if err == nil && bytes.Contains(answer, []byte("PinErrorMsg\":\"")) &&
		!bytes.Contains(answer, []byte("PinErrorMsg\":\"\"")) {
		err = fmt.Errorf("dag/import through %s: %s", p.Name, answer)
	}
	return cids, err
}
