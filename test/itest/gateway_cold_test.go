package itest

import (
	"bytes"
	"io"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/underlay/underlay/test/testkit"
)

// The gateway streams an unpinned file of another peer. The first byte does not wait for the rest.
func testGatewayStreamsFromAnotherPeer(t *testing.T, c *Cluster) {
	var firsts, wholes []time.Duration
	for i := range testkit.Scaled(3, 5) {
		content := testkit.Noise(uint64(400+i), 20<<20) // no other test has read these blocks
		cid := c.Peers[0].mustAdd(t, content, "pin=false&cid-version=1")
		began := time.Now()
		res, err := http.Get(c.Peers[2].Gateway + "/ipfs/" + cid)
		if err != nil {
			t.Fatal(err)
		}
		got := make([]byte, len(content))
		if _, err := io.ReadFull(res.Body, got[:1]); err != nil {
			t.Fatal(err)
		}
		firsts = append(firsts, time.Since(began))
		_, err = io.ReadFull(res.Body, got[1:])
		wholes = append(wholes, time.Since(began))
		if res.Body.Close(); err != nil || !bytes.Equal(got, content) {
			t.Fatalf("file of another peer through the gateway: %s, %v, or wrong content", res.Status, err)
		}
	}
	slices.Sort(firsts)
	t.Logf("first byte: %s, whole files of 20 MiB: %s", firsts, wholes)
	median, limit := firsts[len(firsts)/2], TimeLimit(500*time.Millisecond) // 50 ms when idle
	if median > limit {
		t.Errorf("median time to the first byte: %s, want at most %s", median, limit)
	}
}
