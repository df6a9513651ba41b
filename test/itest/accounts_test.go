package itest

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/test/testkit"
)

// tenant is an account that reaches the cluster through a peer that does not lead.
type tenant struct {
	*Peer
	id, token      string
	self, site     string // IPNS names
	content, files string // CIDs
	request        string
	events         *follower
}

// newTenant makes an account with one thing of each kind. All texts contain its mark.
func newTenant(t *testing.T, c *Cluster, name, common string) *tenant {
	t.Helper()
	through := *c.Others(c.Leader())[0]
	answer, err := through.post("/access/tokens", fmt.Sprintf(
		`{"name": "app", "for": %q, "scopes": ["add", "pin"], "max_bytes": 100000}`, name))
	c.must(nil, err)
	var made api.Grant
	c.must(nil, json.Unmarshal(answer, &made))
	through.http = newClient()
	through.http.Transport = bearerTransport{through.http.Transport, made.Token}
	n, mark := &tenant{Peer: &through, id: made.Account, token: made.Token}, "mark-of-"+name
	n.events = n.follow(t, "")
	n.content = c.add(n.Peer, []byte(mark), "pin-name="+mark)
	request, err := n.RequestPin(common, mark)
	c.must(nil, err)
	n.request = request.RequestID
	n.self = n.keyCommand(t, "name/publish", n.content, "allow-offline=true").Name
	n.site = n.keyCommand(t, "key/gen", "site").Id
	c.must(n.post("/names/"+mark, fmt.Sprintf(`{"cid": %q}`, n.content)))
	c.must(nil, n.WriteFile("/notes", []byte("notes with the "+mark)))
	c.must(n.Upload("add?pin=false&to-files=/"+mark, []byte("upload with the "+mark)))
	n.files, err = n.FilesRoot()
	c.must(nil, err)
	return n
}

// Two tenants use all APIs side by side. At last one gets the things of the other.
func TestAccounts(t *testing.T) {
	t.Parallel()
	c := startWithAdmin(t, "", "--peers", "2")
	admin := c.shell()
	admin.env = append(admin.env, "UNDERLAY_TOKEN="+adminToken, "UNDERLAY_API="+c.Peers[0].API)
	admin.must("account", "tenants", "on")
	common := InlineCID("wanted by both")
	ann, bob := newTenant(t, c, "ann", common), newTenant(t, c, "bob", common)

	expectOwnThings(t, c, ann, bob)
	marks := []string{"mark-of-ann", ann.id, ann.self, ann.site, ann.content, ann.files, ann.request}
	own, others := ann.readEverything(t, common), bob.readEverything(t, common)
	for _, mark := range marks {
		if !strings.Contains(fmt.Sprint(own), mark) {
			t.Errorf("no route shows %s to its owner, so this test cannot find it", mark)
		}
		for route, answer := range others {
			if strings.Contains(answer, mark) {
				t.Errorf("%s shows %s to another tenant: %s", route, mark, answer)
			}
		}
	}
	expectFilesKept(t, c, ann)
	admin.must("account", "rename", "ann", "anna/web")
	if list := admin.must("account", "ls"); !strings.Contains(list, "anna/web") {
		t.Errorf("after a rename the accounts are\n%s", list)
	}
	admin.must("account", "give", "anna/web", "bob")
	again, err := c.Peers[1].send(http.MethodPost, c.Peers[1].API+"/ui/admin/accounts",
		strings.NewReader(url.Values{"id": {ann.id}, "to": {bob.id}}.Encode()),
		"application/x-www-form-urlencoded")
	if err != nil || !regexp.MustCompile(`Handed over \((\w+: 0,? ?)+\)`).Match(again) {
		t.Errorf("a second hand-over, in the console: %v: %s", err, again)
	}
	expectHandedOver(t, c, ann, bob)
	expectAudit(t, c, ann, bob)
}

func expectOwnThings(t *testing.T, c *Cluster, ann, bob *tenant) {
	if ann.self == bob.self || ann.site == bob.site {
		t.Errorf("the tenants share a key: %+v and %+v", ann, bob)
	}
	for _, n := range []*tenant{ann, bob} {
		if got := n.keyCommand(t, "name/resolve").Path; got != "/ipfs/"+n.content {
			t.Errorf("self of %s leads to %s, want %s", n.id, got, n.content)
		}
	}
	if text, err := c.Peers[0].ReadFile("/notes"); err == nil {
		t.Errorf("the shared files have a tenant's: %s", text)
	}
	if err := bob.DeleteRequest(ann.request); !isStatus(err, http.StatusNotFound) {
		t.Errorf("delete the request of another tenant: %v", err)
	}
	if _, err := bob.owners(ann.content); !isStatus(err, http.StatusNotFound) {
		t.Errorf("list the claims of another tenant: %v", err)
	}
	if _, err := bob.RPC("pin/update", ann.content, bob.files, "unpin=false"); err == nil {
		t.Error("a tenant has copied the options of another one's pin")
	}
	large := make([]byte, 100_001)
	_, added := bob.Upload("add?pin=false&to-files=/large", large)
	if err := bob.WriteFile("/large", large); !isStatus(err, http.StatusInsufficientStorage) {
		t.Errorf("write files beyond the quota: %v", err)
	}
	if _, err := bob.ReadFile("/large"); added == nil || err == nil {
		t.Errorf("files beyond the quota: add: %v, read: %v", added, err)
	}
}

// readEverything returns the responses of all routes and commands that the scope read allows.
func (n *tenant) readEverything(t *testing.T, common string) map[string]string {
	matrix := testkit.ReadFile(t, "../../cmd/underlay/testdata/access-matrix.md")
	routes := []string{"pin/ls?names=true", "pin/verify?verbose=true", "files/stat?arg=/",
		"files/read?arg=/notes", "GET /psa/pins?" + anyStatus, "GET /allocations?name-prefix=mark"}
	for _, row := range regexp.MustCompile("(?m)^\\| `([^`]+)` \\| yes").FindAllSubmatch(matrix, -1) {
		routes = append(routes, string(row[1]))
	}
	answers := make(map[string]string)
	for _, route := range routes {
		method, path, isRoute := strings.Cut(route, " ")
		if !isRoute {
			method, path = http.MethodPost, "/api/v0/"+route
		}
		if path != "/events" {
			path = regexp.MustCompile(`\{.*?\}`).ReplaceAllString(path, common)
			_, answer, err := n.tryBody(method, n.API+path, n.token)
			answers[route] = fmt.Sprint(answer, err)
		}
	}
	all := n.follow(t, "?since=0")
	Eventually(t, time.Minute, func() error {
		if seen := all.seen("pinned"); len(seen) < 3 { // the add, the request and the name
			return fmt.Errorf("%s has the events %v", n.id, seen)
		}
		return nil
	})
	answers["GET /events"] = fmt.Sprint(all.seen("pinned", "unpinned"))
	return answers
}

// expectFilesKept checks that collections spare a tenant's files, and that a backup has them.
func expectFilesKept(t *testing.T, c *Cluster, n *tenant) {
	for _, p := range c.Peers {
		c.collectEventually(p)
		c.must(nil, p.hasDAG(n.files))
	}
	backup, err := c.Peers[0].Do(http.MethodGet, "/backup")
	c.must(nil, err)
	c.must(n.RPC("files/rm", "/notes"))
	c.must(nil, c.Peers[0].restore(backup, "?force=true"))
	c.must(n.ReadFile("/notes"))
}

func expectHandedOver(t *testing.T, c *Cluster, ann, bob *tenant) {
	for path, want := range map[string]string{"/notes": "bob", "/notes-2": "ann",
		"/mark-of-ann": "ann"} {
		if text, err := bob.ReadFile(path); err != nil || !strings.HasSuffix(text, want) {
			t.Errorf("%s has %q, %v, want the text of %s", path, text, err, want)
		}
	}
	for key, want := range map[string]string{"self-2": ann.self, "site-2": ann.site,
		"site": bob.site} {
		got := bob.keyCommand(t, "name/publish", bob.content, "allow-offline=true", "key="+key)
		if got.Name != want {
			t.Errorf("the key %s publishes %s, want %s", key, got.Name, want)
		}
	}
	c.must(bob.post("/names/mark-of-ann", fmt.Sprintf(`{"cid": %q}`, bob.content)))
	c.must(nil, bob.DeleteRequest(ann.request))
	c.must(bob.RPC("pin/rm", ann.content)) // the name keeps it
	ann.expectUsage(t, usage{})
	if used, err := bob.used(); err != nil || used.Pins != 3 {
		t.Errorf("the receiver uses %+v, %v, want 3 pins", used, err)
	}
	pins, err := ann.Allocations()
	_, gone := ann.ReadFile("/notes")
	if keys := ann.keyNames(t); err != nil || len(pins) > 0 || len(keys) > 0 || gone == nil {
		t.Errorf("the giver keeps pins %v (%v), keys %v, files (%v)", pins, err, keys, gone)
	}
	Eventually(t, time.Minute, func() error {
		if seen := ann.events.seen("unpinned"); len(seen) != 2 {
			return fmt.Errorf("the giver saw the end of %v, want 2 pins", seen)
		}
		return nil
	})
	if seen := fmt.Sprint(ann.events.seen("pinned", "status")); strings.Contains(seen, bob.content) {
		t.Errorf("a tenant has followed the events of another one: %s", seen)
	}
}

// expectAudit reads the audit log as a collector behind a balancer does, and the log of requests.
func expectAudit(t *testing.T, c *Cluster, ann, bob *tenant) {
	for _, p := range c.Peers {
		p.setLevel(t, "*", "debug")
	}
	forwarded := bob.mustAdd(t, []byte("the leader pins it"), "to-files=/forwarded")
	for _, p := range c.Peers {
		p.setLevel(t, "*", "error")
		if !strings.Contains(p.log(t), fmt.Sprintf("account=%q", bob.id)) {
			t.Errorf("no request in the log of %s names the account", p.Name)
		}
	}
	_, _ = bob.send(http.MethodPost, bob.API+"/ui/sign-in", strings.NewReader("password="+bob.token),
		"application/x-www-form-urlencoded") // the next page is not for tenants
	c.must(c.Peers[0].post("/peers", fmt.Sprintf(`{"peer_id": %q}`, c.Peers[1].ID)))
	c.must(c.Peers[0].RPC("config", "Gateway.RootRedirect", "/ipfs/private"))
	var paged []byte
	seen := make(map[api.AuditEntry]bool)
	for i, since := 0, "0"; ; i++ {
		page, err := c.Peers[i%2].Do(http.MethodGet, "/audit?limit=5&since="+since)
		if c.must(nil, err); len(page) == 0 {
			break
		}
		paged = append(paged, page...)
		for line := range bytes.Lines(page) {
			var e api.AuditEntry
			c.must(nil, json.Unmarshal(line, &e))
			since = e.ID
			seen[api.AuditEntry{Account: e.Account, From: e.From, Via: e.Via,
				What: cmp.Or(e.Detail, e.What)}] = true
		}
	}
	if whole, err := c.Peers[0].Do(http.MethodGet, "/audit"); !bytes.Equal(whole, paged) {
		t.Errorf("in pages the log is\n%s\nand at once (%v)\n%s", paged, err, whole)
	}
	for _, e := range []api.AuditEntry{
		{Account: ann.id, Via: ann.ID, What: "pin " + ann.content},
		{Account: bob.id, Via: bob.ID, What: "pin " + forwarded},
		{Account: ann.id, Via: ann.ID, What: "key/gen site"},
		{Account: bob.id, Via: bob.ID, What: "sign in"},
		{Via: c.Peers[0].ID, What: "add the member " + c.Peers[1].ID},
		{Via: c.Peers[0].ID, What: "config Gateway.RootRedirect"},
		{Via: c.Peers[0].ID, What: "give all things of " + ann.id + " to " + bob.id},
	} {
		if e.From = "127.0.0.1"; !seen[e] {
			t.Errorf("the audit log lacks %+v:\n%s", e, paged)
		}
	}
}

// collectEventually runs a garbage collection on the peer as soon as it permits one.
func (c *Cluster) collectEventually(p *Peer) {
	c.t.Helper()
	Eventually(c.t, time.Minute, func() error {
		out, err := p.RPC("repo/gc", "stream-errors=true")
		if err == nil && strings.Contains(out, `"Error"`) {
			err = fmt.Errorf("repo/gc on %s: %s", p.Name, lastLine(strings.TrimSpace(out)))
		}
		return err
	})
}
