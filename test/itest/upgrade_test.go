package itest

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os/exec"
	"testing"

	"github.com/underlay/underlay/test/releases"
	"github.com/underlay/underlay/test/testkit"
)

// commitOf returns the commit of a past release, such as "0.3".
func commitOf(t *testing.T, release string) string {
	t.Helper()
	commit, ok := releases.Commit(release)
	if !ok {
		t.Fatalf("test/releases has no release %q", release)
	}
	return commit
}

// releaseProgram returns the program of a past release. It builds it once from the Git history, and
// keeps it in the user's cache directory. It skips the test if the history lacks the release.
func releaseProgram(t *testing.T, release string) string {
	t.Helper()
	commit := commitOf(t, release)
	path, err := testkit.Kept("underlay-"+commit, func(out string) error {
		if exec.Command("git", "-C", root(), "cat-file", "-e", commit+"^{commit}").Run() != nil {
			t.Skipf("the Git history lacks release %s (%s); run git fetch --unshallow", release, commit)
		}
		dir := t.TempDir()
		if msg, err := exec.Command("sh", "-c", `git -C "$0" archive "$1" | tar -x -C "$2"`, root(),
			commit, dir).CombinedOutput(); err != nil {
			return fmt.Errorf("check out %s: %w: %s", commit, err, msg)
		}
		return compile(dir, underlayPkg, out)
	})
	if err != nil {
		t.Fatalf("build release %s: %v", release, err)
	}
	return path
}

// learnIDs asks the peers for their IDs, which the test does not know of prepared peers.
func (c *Cluster) learnIDs() {
	c.t.Helper()
	for _, p := range c.Peers {
		c.must(nil, p.get("/id", &struct{ ID *string }{&p.ID}))
	}
}

// switchTo restarts a peer with another program. An empty one is the binary under test.
func (c *Cluster) switchTo(p *Peer, program string) {
	c.t.Helper()
	c.Stop(p)
	p.program = program
	c.RestartReady(p)
}

// signing changes each request before it is sent.
type signing struct {
	http.RoundTripper
	sign func(*http.Request)
}

func (s signing) RoundTrip(req *http.Request) (*http.Response, error) {
	req = req.Clone(req.Context())
	s.sign(req)
	return s.RoundTripper.RoundTrip(req)
}

// signed returns the peers as a client with another credential uses them.
func (c *Cluster) signed(sign func(*http.Request)) (peers []*Peer) {
	for _, p := range c.Peers {
		q := *p
		q.http = &http.Client{Timeout: requestTimeout,
			Transport: signing{&http.Transport{DisableKeepAlives: true}, sign}}
		peers = append(peers, &q)
	}
	return peers
}

// ownedThing is content with a pin, a request of the pinning service and a file.
type ownedThing struct{ content, cid, request string }

// makeThings makes one thing through each peer. Each is published, and all peers resolve it.
func (c *Cluster) makeThings(peers []*Peer, round int) (things []ownedThing) {
	for _, p := range peers {
		content := fmt.Sprint(p.Name, "-", round)
		cid := p.mustAdd(c.t, []byte(content), "cid-version=1")
		request, err := p.RequestPin(InlineCID(content), content)
		c.must(nil, err)
		c.must(nil, p.WriteFile("/"+content, []byte(content)))
		answer, err := p.RPC("name/publish", "/ipfs/"+cid, "offline=true", "allow-offline=true")
		c.must(nil, err)
		var published struct{ Name string }
		c.must(nil, json.Unmarshal([]byte(answer), &published))
		for _, q := range peers {
			if got, err := q.Fetch("/ipns/" + published.Name); string(got) != content {
				c.t.Errorf("the name through %s: %q, %v; want %q", q.Name, got, err, content)
			}
		}
		things = append(things, ownedThing{content, cid, request.RequestID})
	}
	return things
}

// endThing checks that the owner finds and removes a thing, and that nobody else unpins it.
func (c *Cluster) endThing(thing ownedThing, owner, stranger *Peer) {
	if _, err := stranger.RPC("pin/rm", thing.cid); !isStatus(err, http.StatusForbidden) {
		c.t.Errorf("unpin of %s by a stranger through %s: %v", thing.content, stranger.Name, err)
	}
	if got, err := owner.ReadFile("/" + thing.content); got != thing.content {
		c.t.Errorf("file %s through %s: %q, %v", thing.content, owner.Name, got, err)
	}
	c.must(owner.RPC("pin/rm", thing.cid))
	c.must(owner.PinRequest(thing.request))
	c.must(nil, owner.DeleteRequest(thing.request))
}
