package itest

import (
	"encoding/json"
	"fmt"
	"net/http"
	"time"
)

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

// giveLead moves the lead to a peer, and leaves it free to move on.
func (c *Cluster) giveLead(to *Peer) {
	Eventually(c.t, time.Minute, func() error { _, err := to.post("/leader/"+to.ID, ""); return err })
	c.must(to.Do(http.MethodDelete, "/leader"))
}

// signingTransport changes each request before it is sent.
type signingTransport struct {
	http.RoundTripper
	sign func(*http.Request)
}

func (s signingTransport) RoundTrip(req *http.Request) (*http.Response, error) {
	req = req.Clone(req.Context())
	s.sign(req)
	return s.RoundTripper.RoundTrip(req)
}

// signed returns the peers as a client with another credential uses them.
func (c *Cluster) signed(sign func(*http.Request)) (peers []*Peer) {
	for _, p := range c.Peers {
		q := *p
		q.http = &http.Client{Timeout: requestTimeout,
			Transport: signingTransport{&http.Transport{DisableKeepAlives: true}, sign}}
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
