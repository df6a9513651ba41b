package itest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"
)

// makeLimited creates a token with the scopes add and pin, and with a quota as JSON fields.
func (p *Peer) makeLimited(t *testing.T, quota string) (id, token string) {
	t.Helper()
	answer, err := p.post("/access/tokens", `{"name": "limited", "scopes": ["add", "pin"], `+quota+`}`)
	if err != nil {
		t.Fatal(err)
	}
	var made struct{ ID, Token string }
	if err := json.Unmarshal(answer, &made); err != nil {
		t.Fatal(err)
	}
	return made.ID, made.Token
}

// usage is what counts for the quota of a credential.
type usage struct{ Pins, Bytes uint64 }

// used returns the usage of the test's credential.
func (p *Peer) used() (usage, error) {
	var self struct{ Used usage }
	err := p.get("/access/self", &self)
	return self.Used, err
}

// expectUsage checks the usage of the test's credential.
func (p *Peer) expectUsage(t *testing.T, want usage) {
	t.Helper()
	if got, err := p.used(); err != nil || got != want {
		t.Errorf("usage through %s: %+v, %v, want %+v", p.Name, got, err, want)
	}
}

// wayToPin is a way to pin new content.
type wayToPin struct {
	name   string
	status int // of a refusal for quota; 0: kubo reports it in a successful response
	pin    func(p *Peer, content []byte) error
}

// stored returns a function that stores content as a block, and pins its CID.
func stored(pin func(p *Peer, cid string) error) func(*Peer, []byte) error {
	return func(p *Peer, content []byte) error {
		cid, err := p.PutBlock(content)
		if err != nil {
			return err
		}
		return pin(p, cid)
	}
}

// waysToPin returns all routes and commands that pin content.
func waysToPin() []wayToPin {
	rest := func(path string) func(p *Peer, cid string) error {
		return func(p *Peer, cid string) error { _, err := p.Do(http.MethodPost, path+cid); return err }
	}
	service := func(base func(p *Peer) string) func(p *Peer, cid string) error {
		return func(p *Peer, cid string) error {
			_, err := p.post(base(p)+"/pins", fmt.Sprintf(`{"cid": %q}`, cid))
			return err
		}
	}
	upload := func(command string) func(p *Peer, content []byte) error {
		return func(p *Peer, content []byte) error { _, err := p.Upload(command, content); return err }
	}
	return []wayToPin{
		{"POST /pins/{cid}", 507, stored(rest("/pins/"))},
		{"POST /pins/ipfs/{cid}", 507, stored(rest("/pins/ipfs/"))},
		{"POST /pins", 507, stored(func(p *Peer, cid string) error {
			answers, err := p.bulk(strings.NewReader(fmt.Sprintf("{\"cid\": %q}\n", cid)))
			if err != nil || answers[0].Status == 200 {
				return err
			}
			return &StatusError{answers[0].Status, answers[0].Error}
		})},
		{"POST /add", 507, func(p *Peer, content []byte) error {
			return p.restAdd("stream-channels=false", content)
		}},
		{"add", 507, upload("add?cid-version=1")},
		{"block/put", 507, upload("block/put?pin=true")},
		{"dag/put", 507, func(p *Peer, content []byte) error {
			// Each call needs other content.
			text := bytes.Repeat([]byte{'a' + content[0]%26}, len(content)+int(content[0]))
			_, err := p.Upload("dag/put?pin=true", fmt.Appendf(nil, "%q", text))
			return err
		}},
		{"dag/import", 0, func(p *Peer, content []byte) error {
			_, err := p.importDAG(dagShape{seed: uint64(len(content)) + uint64(content[0]), roots: 1,
				branches: 1, leaves: 1, size: len(content)}, "pin-roots=true")
			return err
		}},
		{"pin/add", 507, stored(func(p *Peer, cid string) error {
			_, err := p.RPC("pin/add", cid)
			return err
		})},
		{"POST :9097/pins", 409, stored(service(func(p *Peer) string { return p.PSA }))},
		{"POST /psa/pins", 409, stored(service(func(p *Peer) string { return p.API + "/psa" }))},
	}
}

// countPins returns the number of pins.
func (p *Peer) countPins(t *testing.T) int {
	t.Helper()
	pins, err := p.Allocations()
	if err != nil {
		t.Fatal(err)
	}
	return len(pins)
}

// Every way to pin counts for the quota of its credential. Over the quota it fails with an error in
// the format of its API, and changes nothing.
func testQuotaOnEveryWayToPin(t *testing.T, c *Cluster) {
	ways := waysToPin()
	_, few := c.Peers[0].makeLimited(t, fmt.Sprintf(`"max_pins": %d`, len(ways)))
	_, small := c.Peers[0].makeLimited(t, `"max_bytes": 1500, "files": true`)
	c.As(few)
	n := 0
	content := func(size int) []byte {
		n++
		return bytes.Repeat([]byte{byte(n)}, size)
	}
	for i, way := range ways {
		p := c.Peers[i%len(c.Peers)]
		if err := way.pin(p, content(2000)); err != nil {
			t.Errorf("%s within the quota: %v", way.name, err)
		}
		if got, err := p.used(); err != nil || got.Pins != uint64(i+1) {
			t.Errorf("usage after %s: %+v, %v, want %d pins", way.name, got, err, i+1)
		}
	}
	expectRefusals := func(limit string, size int) {
		before := c.Peers[0].countPins(t)
		for _, way := range ways {
			for _, p := range c.Peers {
				err := way.pin(p, content(size))
				if status, _ := asStatus(err); err == nil || status != way.status ||
					!strings.Contains(err.Error(), limit) {
					t.Errorf("%s through %s over the quota: %v, want status %d and %s", way.name, p.Name, err,
						way.status, limit)
				}
			}
		}
		if after := c.Peers[0].countPins(t); after != before {
			t.Errorf("refused requests have changed the number of pins from %d to %d", before, after)
		}
	}
	expectRefusals("max_pins", 20)
	if _, _, err := c.Peers[0].callNode(c.Peers[2].ID, "pin/add",
		InlineCID("through another")); err == nil || !strings.Contains(err.Error(), "max_pins") {
		t.Errorf("forwarded pin/add over the quota: %v, want an error about max_pins", err)
	}
	c.As(small)
	expectRefusals("max_bytes", 2000)
	c.Peers[1].expectUsage(t, usage{})
	c.filesOfLimited(t)
	c.updateOfLimited(t, ways[4])
	c.As(adminToken)
}

// filesOfLimited checks that a token with a limit of bytes cannot increase the cluster's files.
func (c *Cluster) filesOfLimited(t *testing.T) {
	t.Helper()
	before, err := c.Peers[0].FilesRoot()
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range c.Peers {
		for name, write := range map[string]func() error{
			"files/write": func() error { return p.WriteFile("/file", []byte("content")) },
			"files/mkdir": func() error { _, err := p.RPC("files/mkdir", "/dir"); return err },
			"add to-files": func() error {
				_, err := p.Upload("add?to-files=/", []byte("for the files"))
				return err
			},
		} {
			if status, _ := asStatus(write()); status != http.StatusInsufficientStorage {
				t.Errorf("%s through %s with max_bytes: status %d, want 507", name, p.Name, status)
			}
		}
	}
	if after, err := c.Peers[1].FilesRoot(); err != nil || after != before {
		t.Errorf("refused commands have changed the files from %s to %s, %v", before, after, err)
	}
	c.As(adminToken)
	if err := c.Peers[0].WriteFile("/large", make([]byte, 3000)); err != nil {
		t.Fatal(err)
	}
	_, small := c.Peers[0].makeLimited(t, `"max_bytes": 1500, "files": true`)
	c.As(small)
	if _, err := c.Peers[1].RPC("files/mv", "/large", "/l"); err != nil {
		t.Errorf("files/mv with max_bytes: %v", err)
	}
	if _, err := c.Peers[2].RPC("files/rm", "/l"); err != nil {
		t.Errorf("files/rm with max_bytes: %v", err)
	}
}

// updateOfLimited checks that a pin/update that replaces a pin needs space only for the difference.
func (c *Cluster) updateOfLimited(t *testing.T, add wayToPin) {
	t.Helper()
	p := c.Peers[2]
	from := p.mustAdd(t, bytes.Repeat([]byte{200}, 1200), "cid-version=1&raw-leaves=true")
	p.expectUsage(t, usage{1, 1200})
	to := p.mustPut(t, bytes.Repeat([]byte{201}, 1400))
	if _, err := p.RPC("pin/update", from, to, "unpin=false"); err == nil ||
		!strings.Contains(err.Error(), "max_bytes") {
		t.Errorf("pin/update with unpin=false over the quota: %v, want an error about max_bytes", err)
	}
	p.expectUsage(t, usage{1, 1200})
	if _, err := p.RPC("pin/update", from, to); err != nil {
		t.Errorf("pin/update within the quota: %v", err)
	}
	c.Peers[0].expectUsage(t, usage{1, 1400})
	if err := add.pin(p, bytes.Repeat([]byte{202}, 101)); err == nil {
		t.Error("an add of 101 bytes with 100 bytes left succeeds")
	}
	if _, err := c.Peers[1].Do(http.MethodDelete, "/pins/"+to); err != nil {
		t.Error(err)
	}
	p.expectUsage(t, usage{})
}

// A pin of unknown size counts when a peer has fetched it, and is removed if it exceeds the quota.
func testQuotaOfWhatIsFetched(t *testing.T, c *Cluster) {
	small := c.Peers[0].mustPut(t, bytes.Repeat([]byte{1}, 700))
	large := c.Peers[0].mustPut(t, bytes.Repeat([]byte{2}, 900))
	_, token := c.Peers[0].makeLimited(t, `"max_bytes": 1500`)
	c.As(token)
	for _, cid := range []string{small, large} {
		if _, err := c.Peers[1].Do(http.MethodPost, "/pins/"+cid); err != nil { // does not have the block
			t.Fatal(err)
		}
		Eventually(t, 30*time.Second, func() error {
			got, err := c.Peers[2].used()
			if err == nil && (got != usage{1, 700}) {
				err = fmt.Errorf("usage %+v, want 1 pin with 700 bytes", got)
			}
			return err
		})
	}
	if pins, err := c.Peers[2].Allocations(); err != nil || len(pins) != 1 || pins[small] == "" {
		t.Errorf("pins after the quota is exceeded: %v, %v, want only the small one", pins, err)
	}
	c.fetchOverQuota(t, large)
	c.As(adminToken)
	c.secondClaims(t)
}

// fetchOverQuota pins a DAG with a missing block and one of 900 bytes, which exceeds the quota. The
// pin must be removed before the fetch ends.
func (c *Cluster) fetchOverQuota(t *testing.T, large string) {
	t.Helper()
	root, err := c.Peers[0].putDAG("", fmt.Sprintf(`[{"/": %q}, {"/": %q}]`, large, missingCID))
	if err != nil {
		t.Fatal(err)
	}
	c.must(c.Peers[1].Do(http.MethodPost, "/pins/"+root))
	Eventually(t, 50*time.Second, func() error { // a fetch without progress takes longer
		if n := c.Peers[2].countPins(t); n != 1 {
			return fmt.Errorf("%d pins, want 1", n)
		}
		return nil
	})
	c.Peers[2].expectUsage(t, usage{1, 700})
}
