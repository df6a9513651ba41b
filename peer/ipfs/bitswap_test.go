package ipfs

import (
	"strings"
	"testing"
	"time"

	"github.com/ipfs/kubo/core"

	"github.com/underlay/underlay/test/testkit"
)

// If a message fails on a stream of an earlier connection, bitswap sends it on a new one. It must
// not forget the connected node, because then it would never ask that node again.
func TestFetchAfterABrokenStream(t *testing.T) {
	here, there := newNode(t), newNode(t)
	testkit.Connect(t, here.PeerHost, there.PeerHost)
	for _, name := range []string{"first", "second", "third"} {
		tr := addTree(t, there, name)
		if _, err := here.DAG.Get(within(t, 10*time.Second), tr.root.Cid()); err != nil {
			t.Fatalf("fetch the %s block: %v", name, err)
		}
		breakStreams(t, here, there)
	}
}

// breakStreams makes the next bitswap message from one node to another fail at first.
func breakStreams(t *testing.T, from, to *core.IpfsNode) {
	t.Helper()
	broken := 0
	for _, conn := range from.PeerHost.Network().ConnsToPeer(to.Identity) {
		for _, stream := range conn.GetStreams() {
			if strings.HasPrefix(string(stream.Protocol()), "/ipfs/bitswap/") {
				_ = stream.Reset() // may be reset already
				broken++
			}
		}
	}
	if broken == 0 {
		t.Fatal("the nodes have no bitswap stream")
	}
}
