package sites

import (
	"context"
	"fmt"
	"testing"

	"github.com/ipfs/boxo/ipld/merkledag"
	mdtest "github.com/ipfs/boxo/ipld/merkledag/test"
	"github.com/ipfs/boxo/ipld/unixfs/hamt"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/testkit"
)

// countingDAG counts the blocks that are read.
type countingDAG struct {
	ipld.DAGService
	reads *int
}

func (d countingDAG) Get(ctx context.Context, c cid.Cid) (ipld.Node, error) {
	*d.reads++
	return d.DAGService.Get(ctx, c)
}

// One changed file in a large folder costs a few reads.
func TestLargeFolderIsReadByItsChange(t *testing.T) {
	ctx, store, reads := t.Context(), mdtest.Mock(), 0
	folder, err := hamt.NewShard(store, 256)
	testkit.Must(t, err)
	for i := range maxComparedEntries {
		testkit.Must(t, folder.SetLink(ctx, fmt.Sprint("page", i),
			&ipld.Link{Cid: merkledag.NewRawNode(nil).Cid()}))
	}
	var roots []cid.Cid
	for _, text := range []string{"old", "new"} {
		testkit.Must(t, folder.Set(ctx, "page7", merkledag.NewRawNode([]byte(text))))
		node, err := folder.Node()
		testkit.Must(t, err)
		roots = append(roots, node.Cid())
	}
	root := roots[1]
	c := comparison{dag: countingDAG{store, &reads}}
	testkit.Must(t, c.walk(ctx, difference{before: roots[0], after: root}))
	if got := summarize(c.found); reads > 8 || got == nil ||
		*got != (fileChange{Did: api.FileReplaced, Path: "page7"}) {
		t.Errorf("the history has %+v after %d reads, want page7 after at most 8", got, reads)
	}

	s := new(Sites)
	s.o.DAG, reads = c.dag, 0
	links, err := s.linksAt(ctx, root, []string{api.RootPosition, "0.3", "0.4"})
	if err != nil || len(links) != 3 || len(links[0]) != 256 || reads != 3 {
		t.Errorf("%d lists of links after %d reads, %v; want 3 of each", len(links), reads, err)
	}
	for _, position := range []string{"", "1", "0.", "0.256", "0.-1", root.String()} {
		if _, err := s.linksAt(ctx, root, []string{position}); err == nil {
			t.Errorf("the position %q is accepted", position)
		}
	}
}
