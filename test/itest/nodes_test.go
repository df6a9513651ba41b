package itest

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime/multipart"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/test/testkit"
)

// unreachableHeader lists the unreachable peers in a response about the whole cluster.
const unreachableHeader = "X-Underlay-Unreachable"

// nodeID returns the ID of the IPFS node that answers, and the ID of its peer.
func nodeID(t testing.TB, through *Peer, node string) (id, answeredBy string) {
	t.Helper()
	body, answeredBy, err := through.callNode(node, "id")
	if err != nil {
		t.Fatal(err)
	}
	var answer struct{ ID string }
	if err := json.Unmarshal([]byte(body), &answer); err != nil {
		t.Fatal(err)
	}
	return answer.ID, answeredBy
}

// A request through the balancer reaches the peer that its header selects. Every answer has the ID
// of the peer that gave it.
func testAPeerIsAddressedThroughTheBalancer(t *testing.T, c *Cluster) {
	b := c.Balance()
	seen, nodes := make(map[string]bool), make(map[string]bool)
	for range 2 * len(c.Peers) {
		id, _ := nodeID(t, b, "")
		_, answeredBy, err := b.callNode("", "version")
		c.must(nil, err)
		seen[answeredBy], nodes[id] = true, true
	}
	if len(seen) != len(c.Peers) || len(nodes) != 1 {
		t.Errorf("without a selected peer, %v answer as %v; want all peers as one node", seen, nodes)
	}
	for _, p := range c.Peers {
		own, _ := nodeID(t, p, "")
		for range len(c.Peers) { // through each peer
			for _, name := range []string{p.ID, p.Name} {
				if id, answeredBy := nodeID(t, b, name); id != own || answeredBy != p.ID {
					t.Errorf("for %s the node %s of %s answered, want %s of %s", name, id, answeredBy, own, p.ID)
				}
			}
		}
	}
	var refused *StatusError
	if _, _, err := b.callNode("nobody", "id"); !errors.As(err, &refused) ||
		refused.Code != http.StatusBadRequest || !strings.Contains(refused.Body, "nobody") {
		t.Errorf("request to an unknown peer: %v, want status 400 and its name", err)
	}
	addThroughAnother(t, c, b)

	c.Kill(c.Peers[2])
	if _, _, err := c.Peers[0].callNode(c.Peers[2].Name, "id"); !isStatus(err,
		http.StatusServiceUnavailable) {
		t.Errorf("request to a peer that is down: %v, want status 503", err)
	}
}

// addThroughAnother uploads 8 MiB with progress to a selected peer through another one.
func addThroughAnother(t *testing.T, c *Cluster, b *Peer) {
	t.Helper()
	content := bytes.Repeat([]byte("0123456789abcdef"), 1<<19)
	body, write := io.Pipe()
	form := multipart.NewWriter(write)
	go func() {
		part, err := form.CreateFormFile("file", "file")
		if err == nil {
			_, err = part.Write(content)
		}
		_ = write.CloseWithError(errors.Join(err, form.Close())) // always returns nil
	}()
	req, err := http.NewRequest(http.MethodPost, c.Peers[0].API+"/api/v0/add?progress=true", body)
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Content-Type", form.FormDataContentType())
	req.Header.Set(peerHeader, c.Peers[1].Name)
	resp, err := b.http.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	answer, err := ReadResponse(resp)
	if err != nil {
		t.Fatal(err)
	}
	lines := strings.Split(strings.TrimSpace(string(answer)), "\n")
	var added struct{ Hash string }
	if err := json.Unmarshal([]byte(lines[len(lines)-1]), &added); err != nil || len(lines) < 3 {
		t.Fatalf("add with progress: %d lines, want 3 at least; the last is %q: %v", len(lines),
			lines[len(lines)-1], err)
	}
	c.Acked(added.Hash)
	got, err := c.Peers[2].Fetch("/ipfs/" + added.Hash)
	if err != nil || !bytes.Equal(got, content) {
		t.Errorf("added content at the third gateway: %d bytes, %v, want %d", len(got), err, len(content))
	}
}

// For clients the cluster is one node. Unpinned blocks of one peer can be listed, read, pinned and
// removed through the others, with offline=true too.
func testUnpinnedBlocksAreThoseOfTheCluster(t *testing.T, c *Cluster) {
	first, second, third := c.Peers[0], c.Peers[1], c.Peers[2]
	put := func(name string) (cid string) {
		t.Helper()
		file := testkit.TempFile(t, name, "block "+name)
		return strings.TrimSpace(IPFS(t, "--api", Multiaddr(first.API), "block", "put", file))
	}
	loose, kept := put("loose"), put("kept")
	if got, err := second.RPC("block/get", loose, "offline=true"); err != nil || got != "block loose" {
		t.Errorf("block/get on another peer: %q, %v, want block loose", got, err)
	}
	if got, err := third.RPC("cat", loose, "offline=true"); err != nil || got != "block loose" {
		t.Errorf("cat on another peer: %q, %v, want block loose", got, err)
	}
	if refs := IPFS(t, "--api", Multiaddr(second.API), "refs", "local"); strings.Count(refs,
		loose+"\n") != 1 {
		t.Errorf("refs local on another peer lists the block %d times, want once",
			strings.Count(refs, loose+"\n"))
	}
	if _, err := third.RPC("pin/add", kept, "offline=true"); err != nil {
		t.Errorf("pin/add on another peer: %v", err)
	}
	c.Acked(kept)
	if got := IPFS(t, "--api", Multiaddr(second.API), "block", "rm", loose); got != "removed "+
		loose+"\n" {
		t.Errorf("block rm on another peer: %q", got)
	}
	if got, err := second.RPC("block/rm", kept); err != nil ||
		!strings.Contains(got, "pinned: recursive") {
		t.Errorf("block/rm of a pinned block: %s, %v, want an error about the pin", got, err)
	}
	for _, p := range c.Peers {
		if _, err := p.RPC("block/get", loose, "offline=true"); err == nil ||
			!strings.Contains(err.Error(), "block was not found locally") {
			t.Errorf("removed block through %s: %v, want block was not found locally", p.Name, err)
		}
		if got, err := p.RPC("block/get", kept, "offline=true"); err != nil || got != "block kept" {
			t.Errorf("pinned block through %s: %q, %v, want block kept", p.Name, got, err)
		}
	}
}

// holdsBlock returns nil if the peer's own node has a block.
func holdsBlock(p *Peer, cid string) error {
	_, err := p.NodeRPC("block/stat", cid, "offline=true")
	return err
}

// A garbage collection after an unpin removes the blocks from all peers, through whichever peers
// the requests go.
func testCollectionFollowsAnUnpinThroughAnotherPeer(t *testing.T, c *Cluster) {
	first, second, third := c.Peers[0], c.Peers[1], c.Peers[2]
	kept := c.add(first, []byte("kept"), "cid-version=1")
	Eventually(t, time.Minute, func() error { return first.PinnedOn(kept, len(c.Peers)) })
	for name, collect := range map[string]func(*Peer) (string, error){
		"repo gc": func(p *Peer) (string, error) { return p.RPC("repo/gc") },
		"POST /ipfs/gc": func(p *Peer) (string, error) {
			answer, err := p.Do(http.MethodPost, "/ipfs/gc")
			return string(answer), err
		},
	} {
		for i := range 6 {
			gone := c.Peers[i%3].mustAdd(t, fmt.Append(nil, name, i), "cid-version=1")
			for _, p := range c.Peers {
				Eventually(t, TimeLimit(10*time.Second), func() error { return holdsBlock(p, gone) })
			}
			c.must(c.Peers[(i+1)%3].RPC("pin/rm", gone))
			removed, err := collect(c.Peers[(i+2)%3])
			if times := strings.Count(removed, gone); err != nil || times == 0 || name == "repo gc" &&
				times > 1 {
				t.Errorf("%s after an unpin reports %q, %v, want %s", name, removed, err, gone)
			}
			for _, p := range c.Peers {
				if holdsBlock(p, gone) == nil {
					t.Errorf("%s: %s still has the unpinned block", name, p.Name)
				}
				if err := holdsBlock(p, kept); err != nil {
					t.Errorf("%s: %s has lost a pinned block: %v", name, p.Name, err)
				}
			}
		}
	}

	loose := second.mustAdd(t, []byte("loose"), "pin=false&cid-version=1")
	c.Kill(third)
	if _, err := first.RPC("repo/gc"); err == nil || !strings.Contains(err.Error(), third.ID) {
		t.Errorf("repo/gc without one peer: %v, want an error that names %s", err, third.ID)
	}
	if holdsBlock(second, loose) == nil {
		t.Error("repo/gc without one peer has not removed the blocks of the others")
	}
}

// repo/stat of the cluster returns about the same as that of a single node with the same content.
func TestRepoStatIsThatOfOneNode(t *testing.T) {
	t.Parallel()
	c := Start(t)
	type stat struct {
		RepoSize, StorageMax, NumObjects uint64
		RepoPath, Version                string
	}
	measure := func(p *Peer, args ...string) (s stat, missing string) {
		t.Helper()
		resp, err := p.http.Post(p.API+"/api/v0/repo/stat?"+strings.Join(args, "&"), "", nil)
		if err != nil {
			t.Fatal(err)
		}
		missing = resp.Header.Get(unreachableHeader)
		body, err := ReadResponse(resp)
		if err == nil {
			err = json.Unmarshal(body, &s)
		}
		if err != nil {
			t.Fatal(err)
		}
		return s, missing
	}
	const size = 4 << 20
	content := make([]byte, 0, size)
	for i := 0; len(content) < size; i++ {
		content = fmt.Appendf(content, "%016d", i)
	}
	c.add(c.Peers[1], content, "")
	for _, p := range c.Peers {
		Eventually(t, 20*time.Second, func() error { // the last peer may still fetch
			all, missing := measure(p)
			one, _ := measure(p, "peer="+c.Peers[1].Name) // has extra blocks of the add
			if all.NumObjects != one.NumObjects || all.StorageMax/size != one.StorageMax/size ||
				all.Version != one.Version || all.RepoPath == "" || missing != "" {
				return fmt.Errorf("repo/stat through %s: %+v, of one peer %+v, unreachable %q", p.Name, all,
					one, missing)
			}
			if all.RepoSize < size || all.RepoSize > 2*size {
				return fmt.Errorf("repo/stat through %s: %d bytes, want %d to %d", p.Name, all.RepoSize,
					size, 2*size)
			}
			return nil
		})
	}
	c.Pause(c.Peers[2]) // its connections stay open
	if _, missing := measure(c.Peers[0]); missing != c.Peers[2].ID {
		t.Errorf("unreachable with a suspended peer: %q, want %s", missing, c.Peers[2].ID)
	}
	c.Resume(c.Peers[2])
	c.Kill(c.Peers[2])
	if _, missing := measure(c.Peers[0]); missing != c.Peers[2].ID {
		t.Errorf("unreachable with a killed peer: %q, want %s", missing, c.Peers[2].ID)
	}
}
