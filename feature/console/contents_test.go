package console

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/test/proxytest"
	"github.com/underlay/underlay/test/testkit/peertest"
)

// roots has the root blocks on a peer, with the sizes of their content.
type roots struct {
	sizes map[clusterapi.Cid]uint64
	asked int
}

func (r *roots) describe(_ context.Context,
	c clusterapi.Cid) (bytes uint64, kind string, known bool) {
	r.asked++
	bytes, known = r.sizes[c]
	return bytes, "file", known
}

// Describe calls other members only for content without a local root block, and caches their
// answers.
func TestContentIndexAsksOtherMembers(t *testing.T) {
	var cids []clusterapi.Cid
	for i := range 4 {
		cids = append(cids, clusterapi.NewCid(merkledag.NewRawNode(fmt.Appendf(nil, "%d", i)).Cid()))
	}
	network := proxytest.NewNetwork()
	held := []*roots{{sizes: map[clusterapi.Cid]uint64{cids[0]: 10}},
		{sizes: map[clusterapi.Cid]uint64{cids[1]: 11}},
		{sizes: map[clusterapi.Cid]uint64{cids[2]: 12}}}
	var here *contentIndex
	for i, r := range held {
		m := network.Join(t, fmt.Sprint("peer", i))
		c := newContentIndex(r.describe, m)
		if i < 2 { // the third is down
			network.SetAddr(m, proxytest.Serve(t, proxytest.Listen(t), m, time.Second).Addr)
		}
		if i == 0 {
			here = c
		}
	}
	for range 2 {
		found := here.Describe(t.Context(), cids)
		if len(found) != 2 || found[cids[0]].Bytes != 10 || found[cids[1]].Bytes != 11 ||
			found[cids[1]].Kind != "file" {
			t.Errorf("found %v", found)
		}
	}
	if held[1].asked != 3+2 { // missing content is requested again
		t.Errorf("the other peer has looked up %d CIDs", held[1].asked)
	}
}

// Invalid requests get the status 400.
func TestContentsRefuses(t *testing.T) {
	h := proxytest.NewNetwork().Join(t, "alone")
	newContentIndex(new(roots).describe, h)
	for body, status := range map[string]int{"[]": 200, "": 400, "{}": 400, `["x"]`: 400} {
		w := httptest.NewRecorder()
		if h.ServeHTTP(w, httptest.NewRequest(http.MethodPost, "/node/contents",
			strings.NewReader(body))); w.Code != status {
			t.Errorf("%q: %d %s", body, w.Code, w.Body)
		}
	}
}

// The keys of a reply are CIDs as text, as members of earlier releases expect them.
func TestContentsAnswerKeepsItsForm(t *testing.T) {
	for _, c := range []cid.Cid{merkledag.NewRawNode(nil).Cid(), merkledag.NodeWithData(nil).Cid()} {
		h, w := proxytest.NewNetwork().Join(t, "alone"), httptest.NewRecorder()
		newContentIndex((&roots{sizes: map[clusterapi.Cid]uint64{clusterapi.NewCid(c): 7}}).describe, h)
		h.ServeHTTP(w, httptest.NewRequest(http.MethodPost, "/node/contents",
			strings.NewReader(fmt.Sprintf("[%q]", c))))
		if want := fmt.Sprintf(`{%q:{"bytes":7,"kind":"file"}}`, c); w.Body.String() != want {
			t.Errorf("got %s, want %s", w.Body, want)
		}
	}
}

func TestDescribeReadsOnlyThisNode(t *testing.T) {
	p := peertest.Start(t, nil)
	node := nodeBlocks{node: p.Node(), pinset: p.Pinset()}
	root, leaf := peertest.AddTree(t, p, "here")
	size, kind, known := node.Describe(t.Context(), clusterapi.NewCid(root.Cid()))
	if !known || kind != "data" || size <= uint64(len(leaf.RawData())) {
		t.Errorf("it is a %s of %d bytes, %t", kind, size, known)
	}
	absent := merkledag.NodeWithData([]byte("nowhere"))
	if _, _, known := node.Describe(t.Context(), clusterapi.NewCid(absent.Cid())); known {
		t.Error("the size of absent content is known")
	}
}
