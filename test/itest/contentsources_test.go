package itest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/underlay/underlay/test/testkit"
)

// bitswapMessages returns the number of bitswap messages that all peers have received. Each search
// in the IPFS network increases it.
func (c *Cluster) bitswapMessages() (messages int) {
	c.t.Helper()
	for _, p := range c.Peers {
		out, err := p.NodeRPC("bitswap/stat")
		if err != nil {
			c.t.Fatal(err)
		}
		var stat struct{ MessagesReceived, BlocksReceived int }
		if err := json.Unmarshal([]byte(out), &stat); err != nil {
			c.t.Fatal(err)
		}
		messages += stat.MessagesReceived + stat.BlocksReceived
	}
	return messages
}

// expectNoSearch checks that no peer has searched the IPFS network since bitswapMessages returned
// before. Connected nodes exchange a few messages anyway, and a search sends at least one per
// block.
func (c *Cluster) expectNoSearch(before int) {
	c.t.Helper()
	if n := c.bitswapMessages() - before; n > 4 {
		c.t.Errorf("%d bitswap messages, want at most 4 without a search", n)
	}
}

// addOnOne pins content on the first peer only.
func (c *Cluster) addOnOne(content []byte) string {
	c.t.Helper()
	cid := c.add(c.Peers[0], content, "cid-version=1")
	Eventually(c.t, 20*time.Second, func() error { return c.Peers[0].PinnedOn(cid, 1) })
	return cid
}

// firstByte requests a path from the gateway, and returns the time to the first byte and the
// status.
func (p *Peer) firstByte(path string) (time.Duration, int, error) {
	began := time.Now()
	resp, err := p.http.Get(p.Gateway + path)
	if err != nil {
		return 0, 0, err
	}
	var first [1]byte
	_, err = resp.Body.Read(first[:])
	took := time.Since(began)
	if err != nil && resp.StatusCode != http.StatusOK {
		err = nil
	}
	return took, resp.StatusCode, errors.Join(err, resp.Body.Close())
}

// Every gateway fetches content from the member that holds it, and does not search the IPFS
// network.
func TestGatewayAsksTheClusterFirst(t *testing.T) {
	c := Start(t, "--config", settingsFile(t, "cluster: {replication_min: 1, replication_max: 1}\n"))
	var cids []string
	for n := range 40 {
		cids = append(cids, c.addOnOne(testkit.Noise(uint64(n), 4096+n*10_000)))
	}
	before := c.bitswapMessages()
	var times []time.Duration
	for n, cid := range cids {
		took, status, err := c.Peers[1+n%2].firstByte("/ipfs/" + cid)
		if err != nil || status != http.StatusOK {
			t.Fatalf("%s on another peer: status %d, %v, want 200", cid, status, err)
		}
		times = append(times, took)
	}
	slices.Sort(times)
	p50 := times[len(times)/2]
	t.Logf("time to the first byte from another peer: p50 %s, p95 %s, max %s", p50,
		times[len(times)*95/100], times[len(times)-1])
	if limit := TimeLimit(500 * time.Millisecond); p50 > limit {
		t.Errorf("median time to the first byte: %s, want at most %s", p50, limit)
	}
	fresh := c.addOnOne(testkit.Noise(uint64(len(cids)), 5000))
	for _, p := range c.Peers { // blocks of any member count as cached
		for path, want := range map[string]int{"/ipfs/" + fresh: http.StatusOK,
			"/ipfs/" + missingCID: http.StatusPreconditionFailed} {
			if status, err := p.onlyIfCached(path); err != nil || status != want {
				t.Errorf("%s with only-if-cached on %s: status %d, %v, want %d", path, p.Name,
					status, err, want)
			}
		}
	}
	c.expectNoSearch(before)
	for _, p := range c.Peers[1:] {
		p.expectNoBitswap(t)
	}
	c.expectSearch()
}

// onlyIfCached requests a path with Cache-Control: only-if-cached, and returns the status.
func (p *Peer) onlyIfCached(path string) (int, error) {
	req, err := http.NewRequest(http.MethodGet, p.Gateway+path, nil)
	if err != nil {
		return 0, err
	}
	req.Header.Set("Cache-Control", "only-if-cached")
	resp, err := p.http.Do(req)
	if err != nil {
		return 0, err
	}
	return resp.StatusCode, resp.Body.Close()
}

// expectSearch checks that a request for missing content increases bitswapMessages.
func (c *Cluster) expectSearch() {
	c.t.Helper()
	ctx, cancel := context.WithCancel(c.t.Context())
	req, err := http.NewRequestWithContext(ctx, http.MethodGet,
		c.Peers[1].Gateway+"/ipfs/"+missingCID, nil)
	if err != nil {
		c.t.Fatal(err)
	}
	before := c.bitswapMessages() // the first message may come at once
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		if resp, err := c.Peers[1].http.Do(req); err == nil { // usually cancelled before
			resp.Body.Close()
		}
	}()
	defer func() {
		cancel()
		<-ended
	}()
	Eventually(c.t, 20*time.Second, func() error {
		if c.bitswapMessages() == before {
			return errors.New("a request for missing content leads to no bitswap message")
		}
		return nil
	})
}

// With gateway.pinned_only every gateway serves the content that any member has pinned. Other
// content gets 404 soon.
func TestGatewayServesOnlyWhatIsPinned(t *testing.T) {
	t.Parallel()
	c := Start(t, "--config", settingsFile(t, "cluster: {replication_min: 1, replication_max: "+
		"1}\ngateway: {pinned_only: true}\n"))
	tree, err := c.Peers[0].AddTree(map[string][]byte{"docs/large": testkit.Noise(1, 3<<20),
		"docs/note": []byte("a note\n")})
	if err != nil {
		t.Fatal(err)
	}
	c.Acked(tree)
	large := c.Peers[0].keyCommand(t, "resolve", "/ipfs/"+tree+"/docs/large").Path
	name := c.Peers[2].keyCommand(t, "name/publish", tree, "resolve=false", "allow-offline=true").Name
	before := c.bitswapMessages()
	for _, p := range c.Peers {
		for _, path := range []string{
			"/ipfs/" + tree + "/", "/ipfs/" + tree + "/docs/note", "/ipfs/" + tree + "/docs/large",
			"/ipfs/" + tree + "?format=car",
			large, large + "?format=raw", "/ipns/" + name + "/docs/note",
		} {
			if _, status, err := p.firstByte(path); err != nil || status != http.StatusOK {
				t.Errorf("pinned %s through %s: status %d, %v, want 200", path, p.Name, status, err)
			}
		}
		for _, path := range []string{"/ipfs/" + missingCID, "/ipfs/" + missingCID + "/a",
			"/ipfs/" + missingCID + "?format=raw", "/ipfs/" + tree + "/none"} {
			took, status, err := p.firstByte(path)
			if limit := TimeLimit(5 * time.Second); err != nil || status != 404 || took > limit {
				t.Errorf("unpinned %s through %s: status %d after %s, %v, want 404 within %s", path, p.Name,
					status, took, err, limit)
			}
			t.Logf("%s: 404 after %s", path, took.Round(10*time.Microsecond))
		}
	}
	c.expectNoSearch(before)
	c.expectGoneWhenUnpinned()
}

// expectGoneWhenUnpinned checks that the gateways stop serving content after unpin and collection.
func (c *Cluster) expectGoneWhenUnpinned() {
	c.t.Helper()
	cid := c.addOnOne(testkit.Noise(99, 1000))
	c.Unpinned(cid)
	c.must(c.Peers[1].RPC("pin/rm", cid))
	c.must(c.Peers[1].RPC("repo/gc"))
	for _, p := range c.Peers {
		Eventually(c.t, TimeLimit(10*time.Second), func() error {
			_, status, err := p.firstByte("/ipfs/" + cid)
			if err == nil && status != http.StatusNotFound {
				err = fmt.Errorf("unpinned and collected content through %s: status %d, want 404",
					p.Name, status)
			}
			return err
		})
	}
}
