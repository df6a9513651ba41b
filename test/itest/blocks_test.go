package itest

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/test/testkit"
)

// received returns the number of blocks that the peer's node got over bitswap. Blocks from members
// come over another protocol.
func (p *Peer) received() (n int, err error) {
	out, err := p.RPC("bitswap/stat")
	if err != nil {
		return 0, err
	}
	var stat struct{ BlocksReceived int }
	err = json.Unmarshal([]byte(out), &stat)
	return stat.BlocksReceived, err
}

func (p *Peer) expectNoBitswap(t *testing.T) { p.expectBitswap(t, 0) }

// expectBitswap checks that the peer's node got at most so many blocks over bitswap.
func (p *Peer) expectBitswap(t *testing.T, most int) {
	t.Helper()
	if n, err := p.received(); err != nil || n > most {
		t.Errorf("%s got %d blocks over bitswap, %v, want at most %d", p.Name, n, err, most)
	}
}

// repoSize returns the size of the repository of the peer's node in bytes.
func (p *Peer) repoSize() (n int, err error) {
	out, err := p.NodeRPC("repo/stat", "size-only=true")
	if err != nil {
		return 0, err
	}
	var stat struct{ RepoSize int }
	err = json.Unmarshal([]byte(out), &stat)
	return stat.RepoSize, err
}

// Every peer serves unpinned content of another one, through the RPC API and through the gateway.
func testUnpinnedContentOfAnotherPeer(t *testing.T, c *Cluster) {
	for i, size := range []int{1, 5_000, 3 << 20} {
		content := testkit.Noise(uint64(i), size)
		cid := c.Peers[0].mustAdd(t, content, "pin=false&cid-version=1")
		began := time.Now()
		got, err := c.Peers[1].RPC("cat", cid)
		if err != nil || got != string(content) {
			t.Errorf("cat of %d bytes on another peer: %d bytes, %v", size, len(got), err)
		}
		t.Logf("cat of %d bytes on another peer took %s", size, time.Since(began).Round(time.Millisecond))
		if page, err := c.Peers[2].Fetch("/ipfs/" + cid); err != nil || !bytes.Equal(page, content) {
			t.Errorf("gateway, %d bytes of another peer: %d bytes, %v", size, len(page), err)
		}
		if st, err := c.Peers[2].Status(cid); err != nil ||
			st.PeerMap[c.Peers[2].ID].Status.String() != "unpinned" {
			t.Errorf("status after a read: %v, %v, want unpinned", st, err)
		}
	}
	c.Peers[1].expectNoBitswap(t)
	c.Peers[2].expectNoBitswap(t)
}

// If the peer that sends the blocks of a pin dies or hangs, another holder continues.
func TestHolderGoesInTheMiddle(t *testing.T) {
	t.Parallel()
	size := testkit.Scaled(48, 96) << 20
	for i, r := range []struct {
		how  string
		goes func(*Cluster, *Peer)
	}{
		{"dies", (*Cluster).Kill},
		{"hangs", (*Cluster).Pause},
	} {
		t.Run(r.how, func(t *testing.T) {
			c := Start(t, "--peers", "4") // a majority remains
			content := testkit.Noise(uint64(100+i), size)
			var cid string
			for _, p := range c.Peers[:2] {
				var err error
				if cid, err = p.Add(content, "pin=false&cid-version=1"); err != nil {
					t.Fatal(err)
				}
			}
			reader := c.Peers[2]
			before, err := reader.repoSize()
			if err != nil {
				t.Fatal(err)
			}
			pinned := make(chan error, 1)
			go func() { _, err := reader.RPC("pin/add", cid); pinned <- err }()
			Eventually(t, time.Minute, func() error {
				if now, err := reader.repoSize(); err != nil || now < before+size/20 {
					return fmt.Errorf("%d bytes received, want %d: %v", now-before, size/20, err)
				}
				return nil
			})
			r.goes(c, c.Peers[0])
			if err := <-pinned; err != nil {
				t.Fatalf("pin/add while a source is lost: %v", err)
			}
			c.Acked(cid)
			if got, err := reader.NodeRPC("cat", cid, "offline=true"); err != nil || got != string(content) {
				t.Errorf("pinned content: %d bytes of %d, %v", len(got), size, err)
			}
		})
	}
}

// A peer that was stopped fetches all missed pins from the other members when it is back.
func TestPeerThatWasAwayCatchesUp(t *testing.T) {
	t.Parallel()
	large, files := testkit.Scaled(16, 64)<<20, testkit.Scaled(100, 300)
	c := Start(t)
	away := c.Peers[2]
	c.Stop(away)
	var cids []string
	for i := range files + 1 {
		size := 4096
		if i == 0 {
			size = large
		}
		cid := c.add(c.Peers[i%2], testkit.Noise(uint64(1000+i), size), "cid-version=1")
		cids = append(cids, cid)
	}
	c.RestartReady(away)
	began := time.Now()
	for _, cid := range cids {
		Eventually(t, time.Minute, func() error {
			if body, err := away.Do(http.MethodGet, "/pins/"+cid+"?local=true"); err != nil ||
				!bytes.Contains(body, []byte(`"pinned"`)) {
				return fmt.Errorf("%s: %s, %v", cid, body, err)
			}
			return nil
		})
	}
	t.Logf("%d MiB and %d small files fetched in %s", large>>20, files,
		time.Since(began).Round(time.Millisecond))
	away.expectBitswap(t, 16) // requests before the nodes are connected
}

// pin/ls on any peer includes the indirect pins below a pin of another peer.
func testListsHaveWhatOthersHold(t *testing.T, c *Cluster) {
	holder, content := c.Peers[1], testkit.Noise(300, 3_000_000) // three blocks and their root
	c.must(nil, holder.restAdd("cid-version=1&replication=1&name=far&user-allocations="+holder.ID,
		content))
	var pin clusterapi.Pin
	c.must(nil, holder.get("/allocations?name-prefix=far", &pin))
	root := pin.Cid.String()
	below, err := holder.RPC("refs", root)
	c.must(nil, err)
	var first struct{ Ref string }
	c.must(nil, json.NewDecoder(strings.NewReader(below)).Decode(&first))
	for _, p := range c.Peers {
		if err := errors.Join(p.reads("indirect through "+root, "pin/ls", first.Ref),
			p.reads(first.Ref, "pin/ls", "type=indirect")); err != nil {
			t.Errorf("through %s: %v", p.Name, err)
		}
	}
}
