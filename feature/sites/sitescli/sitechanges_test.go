package sitescli

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/ipfs/go-cid"
	car "github.com/ipld/go-car/v2"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/peer/ipfs/dags"
	"github.com/underlay/underlay/test/testkit"
)

// linksAt replies for a version as a peer does.
func (o *outline) linksAt(positions []string) api.NameBlocks {
	reply := api.NameBlocks{Base: o.root.String()}
	for _, position := range positions {
		links := []cid.Cid{o.root}
		for step := range strings.SplitSeq(position, ".") {
			i, _ := strconv.Atoi(step)
			if node := o.nodes[links[i]]; node != nil {
				links, _ = dags.DecodeLinks(node)
			} else {
				links = nil // a leaf
			}
		}
		texts := []string{}
		for _, c := range links {
			texts = append(texts, c.String())
		}
		reply.Links = append(reply.Links, texts)
	}
	return reply
}

// The upload has all new blocks. It and the requests grow with the change, not with the folder.
func TestChangesAreFoundFromTheTop(t *testing.T) {
	for _, profile := range []string{"", api.CIDProfile2015, api.CIDProfile2025} {
		t.Run("profile="+profile, func(t *testing.T) { testChangesAreFound(t, profile) })
	}
}

func testChangesAreFound(t *testing.T, profile string) {
	large := func(i int) string { return fmt.Sprintf("many/%0240d", i) } // so the folder is sharded
	files := map[string]string{"a/b/video": strings.Repeat("video", 100_000), "c/page": "page"}
	for i := range 1000 {
		files[large(i)] = fmt.Sprint(i)
	}
	dir, options := testkit.TempTree(t, files), uploadOptions("site", profile)
	build, err := builderFor(options)
	testkit.Must(t, err)
	read := func() (*siteFiles, *outline) {
		site, err := scanSite(dir, false)
		testkit.Must(t, err)
		dag, err := outlineOf(t.Context(), site, build)
		testkit.Must(t, err)
		return site, dag
	}
	_, old := read()
	for _, c := range []struct {
		change map[string]string
		most   int // positions; each request has at least one
	}{
		{nil, 1},
		{map[string]string{large(7): "changed"}, 5},
		{map[string]string{"c/page": "changed", "c/copy": files["a/b/video"]}, 2},
		{map[string]string{"a/b/video": files["a/b/video"] + "more"}, 4},
	} {
		testkit.WriteTree(t, dir, c.change)
		site, next := read()
		asked := 1
		changes, err := findChanges(t.Context(), site, options, old.linksAt([]string{api.RootPosition}),
			func(positions []string) (api.NameBlocks, error) {
				asked += len(positions)
				return old.linksAt(positions), nil
			})
		testkit.Must(t, err)
		sent := blocksOf(t, changes)
		missing := 0
		_ = dags.Walk(t.Context(), next.root, cid.NewSet().Visit, func(c cid.Cid) ([]cid.Cid, error) {
			if _, had := old.nodes[c]; !had && !sent[c] {
				missing++
			}
			if next.nodes[c] == nil {
				return nil, nil
			}
			return dags.DecodeLinks(next.nodes[c])
		})
		if profile == api.CIDProfile2015 && c.change != nil {
			c.most++ // the CID of the replaced leaf does not show that it has no links
		}
		if asked > c.most || missing > 0 || len(sent) > 6 {
			t.Errorf("%.20q: asked for %d positions, sent %d blocks, and left out %d",
				slices.Collect(maps.Keys(c.change)), asked, len(sent), missing)
		}
		old = next
	}
}

func blocksOf(t *testing.T, file io.ReadCloser) map[cid.Cid]bool {
	defer file.Close()
	in, err := car.NewBlockReader(file)
	testkit.Must(t, err)
	all := make(map[cid.Cid]bool)
	for block, err := in.Next(); err == nil; block, err = in.Next() {
		all[block.Cid()] = true
	}
	return all
}
