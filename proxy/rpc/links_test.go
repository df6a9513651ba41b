package rpc

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/ipld/merkledag"
)

// A list of pins includes the blocks below pins that only other peers hold, without fetching them.
// A pin without blocks anywhere hides no others.
func TestPinLsFetchesNothing(t *testing.T) {
	t.Parallel()
	rigs := newRPCRigs(t, 3)
	low := branch(t, "low")
	below := []*merkledag.ProtoNode{low}
	for i := range 50 {
		leaf := branch(t, fmt.Sprint("leaf ", i))
		if err := low.AddNodeLink("leaf", leaf); err != nil {
			t.Fatal(err)
		}
		rigs[1].store(leaf)
		below = append(below, leaf)
	}
	top, lost, stray := branch(t, "top", low), branch(t, "lost"), branch(t, "stray")
	rigs[1].store(top)
	rigs[2].store(low)
	rigs[0].store(stray)
	for _, root := range []*merkledag.ProtoNode{top, lost} {
		if _, err := rigs[0].pinset.PinAndCommit(t.Context(), root.Cid(), clusterapi.PinModeRecursive, "",
			true); err != nil {
			t.Fatal(err)
		}
	}
	for _, options := range [][]string{nil, {"offline", "true"}, {"type", "indirect"}} {
		reply := rigs[0].post("pin/ls", nil, options...)
		hasRoots := len(options) == 0 || options[0] != "type"
		if reply.StatusCode != http.StatusOK ||
			strings.Contains(reply.Text, lost.Cid().String()) != hasRoots {
			t.Errorf("pin ls %v: %d, %s", options, reply.StatusCode, reply.Text)
		}
		for _, n := range below {
			if !strings.Contains(reply.Text, n.Cid().String()) {
				t.Errorf("pin ls %v: %s is missing", options, n.Cid())
			}
		}
	}
	last := below[len(below)-1]
	if reply := rigs[0].post("pin/ls", []string{last.Cid().String()}); !strings.Contains(reply.Text,
		"indirect through "+top.Cid().String()) {
		t.Errorf("pin ls of an indirect pin: %d, %s", reply.StatusCode, reply.Text)
	}
	if reply := rigs[0].post("pin/ls", []string{stray.Cid().String()}); !strings.Contains(reply.Text,
		"is not pinned") {
		t.Errorf("pin ls without a pin: %d, %s", reply.StatusCode, reply.Text)
	}
	if reply := rigs[0].post("block/rm", []string{last.Cid().String()}); !strings.Contains(reply.Text,
		"pinned") {
		t.Errorf("block rm of an indirect pin: %d, %s", reply.StatusCode, reply.Text)
	}
	if reply := rigs[0].post("block/rm", []string{stray.Cid().String()}); strings.Contains(reply.Text,
		"Error") || rigs[0].has(stray) {
		t.Errorf("block rm: %d, %s", reply.StatusCode, reply.Text)
	}
	for _, n := range append(below, top) {
		if rigs[0].has(n) {
			t.Fatalf("%s was stored", n.Cid())
		}
	}
}
