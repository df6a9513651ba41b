package itest

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"mime/multipart"
	"net"
	"net/http"
	"net/textproto"
	"net/url"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/underlay/underlay/test/testkit"
)

// listener counts the connections to a port on loopback.
type listener struct {
	port  int
	calls atomic.Int32
}

func listen(t *testing.T) *listener {
	t.Helper()
	socket, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	l, done := &listener{port: socket.Addr().(*net.TCPAddr).Port}, make(chan struct{})
	go func() {
		defer close(done)
		for {
			conn, err := socket.Accept()
			if err != nil {
				return
			}
			l.calls.Add(1)
			conn.Close()
		}
	}()
	t.Cleanup(func() {
		socket.Close()
		<-done
	})
	return l
}

// address returns the multiaddr of an IPFS node at the port.
func (l *listener) address() string {
	return fmt.Sprintf(
		"/ip4/127.0.0.1/tcp/%d/p2p/12D3KooWGC6TvWhfapngX6wvJHMYvKpDMXPb3ZnCZ6dMoaMtimQ5", l.port)
}

// Peers connect to addresses from clients only in the networks of api.dial_networks.
func TestWhatClientsName(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		networks string
		dials    bool
	}{"other networks": {"10.0.0.0/8", false}, "network of the address": {"127.0.0.0/8", true}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			cluster := Start(t, "--peers", "1", "--config",
				settingsFile(t, "api: {admin_token: "+adminToken+", dial_networks: ["+c.networks+"]}\n"+
					"ipfs: {Experimental: {FilestoreEnabled: true, UrlstoreEnabled: true}}\n"))
			cluster.As(adminToken)
			p := cluster.Peers[0]
			for _, ask := range []struct {
				command, scopes string
				allowed         bool
			}{
				{"ping?count=1&timeout=5s&arg=", `"read"`, false}, {"ping?count=1&timeout=5s&arg=",
					`"add", "pin"`, false},
				{"ping?count=1&timeout=5s&arg=", `"admin"`, c.dials}, {"swarm/connect?timeout=5s&arg=",
					`"admin"`, c.dials},
			} {
				l, token := listen(t), mustToken(t, p, ask.scopes)
				status, err := p.Try(http.MethodPost, "/api/v0/"+ask.command+url.QueryEscape(l.address()),
					token)
				if err != nil && !ask.allowed || (status == http.StatusForbidden) == ask.allowed ||
					(l.calls.Load() > 0) != ask.allowed {
					t.Errorf("%s with the scopes %s: status %d, %v, %d connections; allowed: want %t", ask.command,
						ask.scopes, status, err, l.calls.Load(), ask.allowed)
				}
				_, err = p.As(token).Upload(strings.TrimSuffix(ask.command, "&arg="), []byte(l.address()))
				if isStatus(err, http.StatusForbidden) == ask.allowed {
					t.Errorf("%s in the body with the scopes %s: %v", ask.command, ask.scopes, err)
				}
			}
			_, err := p.As(mustToken(t, p, `"read"`)).Upload("ping?timeout=1s", []byte(p.nodeID(t)))
			if isStatus(err, http.StatusForbidden) {
				t.Errorf("a reader may not ping an ID in the body: %v", err)
			}
			expectDial(t, p, c.dials)
		})
	}
}

// expectDial pins a missing CID with an origin, and checks whether the peer connects to the origin.
func expectDial(t *testing.T, p *Peer, allowed bool) {
	t.Helper()
	l := listen(t)
	answer, err := p.post(p.PSA+"/pins", fmt.Sprintf(`{"cid": %q, "origins": [%q]}`, missingCID,
		l.address()))
	var made PinRequest
	if err == nil {
		err = json.Unmarshal(answer, &made)
	}
	if err != nil {
		t.Fatal(err)
	}
	awaitFetch(t, p, missingCID)
	if allowed {
		Eventually(t, 20*time.Second, func() error {
			if l.calls.Load() == 0 {
				return errors.New("the peer does not connect to the origin of a pin, which is allowed")
			}
			return nil
		})
	} else if n := l.calls.Load(); n > 0 {
		t.Errorf("the peer has connected %d times to an origin that is not allowed", n)
	}
	if err := p.DeleteRequest(made.RequestID); err != nil {
		t.Error(err)
	}
}

// awaitFetch waits until a peer's node requests a CID.
func awaitFetch(t *testing.T, p *Peer, c string) {
	t.Helper()
	Eventually(t, 20*time.Second, func() error {
		answer, err := p.RPC("bitswap/wantlist")
		if err == nil && !strings.Contains(string(answer), c) {
			err = fmt.Errorf("the node does not request %s: %s", c, answer)
		}
		return err
	})
}

// With the scope add, clients can neither make the peer read local files or URLs, nor write to the
// cluster's files.
func TestAddsReachNothingElse(t *testing.T) {
	t.Parallel()
	c := startWithAdmin(t, "ipfs: {Experimental: {FilestoreEnabled: true, UrlstoreEnabled: true}}\n",
		"--peers", "1")
	p := c.Peers[0]
	own := filepath.Join(p.dir, "data", "own")
	testkit.WriteFile(t, own, "local file")
	for _, ask := range []struct {
		query, at, scopes string
		want              int
	}{
		{"nocopy=true", own, `"add"`, 403}, {"nocopy", own, `"add", "pin"`, 403},
		{"raw-leaves=true&nocopy=1", p.API + "/healthz", `"add"`, 403},
		{"nocopy=false", own, `"add"`, 200}, {"to-files=/mine", "", `"add"`, 403},
		{"to-files=/mine", "", `"add", "pin"`, 403}, {"to-files=/mine", "", `"admin"`, 200},
	} {
		if status, err := addNamed(p, ask.query, ask.at, mustToken(t, p, ask.scopes)); err != nil ||
			status != ask.want {
			t.Errorf("add?%s with the path %s and the scopes %s: status %d, %v, want %d", ask.query, ask.at,
				ask.scopes, status, err, ask.want)
		}
	}
	if refs, err := p.RPC("filestore/ls"); err != nil || len(refs) > 0 {
		t.Errorf("filestore/ls: %s, %v, want no references to local files", refs, err)
	}
}

// addNamed adds a file with the header Abspath, which names its location for nocopy.
func addNamed(p *Peer, query, at, token string) (int, error) {
	var body bytes.Buffer
	form := multipart.NewWriter(&body)
	part, err := form.CreatePart(textproto.MIMEHeader{
		"Content-Disposition": {`form-data; name="file"; filename="own"`},
		"Content-Type":        {"application/octet-stream"}, "Abspath": {at},
	})
	if err != nil {
		return 0, err
	}
	fmt.Fprint(part, "local file")
	form.Close()
	req, err := http.NewRequest(http.MethodPost, p.API+"/api/v0/add?"+query, &body)
	if err != nil {
		return 0, err
	}
	req.Header.Set("Content-Type", form.FormDataContentType())
	req.Header.Set("Authorization", "Bearer "+token)
	resp, err := p.http.Do(req)
	if err != nil {
		return 0, err
	}
	return resp.StatusCode, resp.Body.Close()
}

// Clients publish under keys of their own only. An administrator may use every key.
func testOwnersOfNames(t *testing.T, c *Cluster) {
	_, ann := c.Peers[0].makeLimited(t, `"files": true`)
	bob, root := mustToken(t, c.Peers[0], `"add", "pin"`), mustToken(t, c.Peers[0], `"admin"`)
	content, other := "/ipfs/"+InlineCID("content"), "/ipfs/"+InlineCID("other")
	for i, ask := range []struct {
		token, command string
		want           int
	}{
		{adminToken, "key/gen?arg=site", 200}, {root, "key/gen?arg=shop", 200},
		{ann, "key/gen?arg=blog", 200},
		{adminToken, "name/publish?key=site&arg=" + content, 200},
		{adminToken, "name/publish?arg=" + content, 200},
		{ann, "name/publish?key=blog&arg=" + content, 200}, {ann, "name/publish?key=site&arg=" + other,
			403}, {ann, "name/publish?key=shop&arg=" + other, 403},
		{ann, "name/publish?arg=" + other, 403}, {bob, "name/publish?key=blog&arg=" + other, 403},
		{bob, "name/publish?offline=true&key=blog&arg=" + other, 403},
		{root, "name/publish?key=blog&arg=" + content, 200},
		{bob, "key/rm?arg=blog", 403}, {bob, "key/rename?arg=blog&arg=mine", 403},
		{bob, "key/rename?arg=site&arg=mine&force=true", 403},
		{ann, "key/rename?arg=blog&arg=diary", 200},
	} {
		p := c.Peers[i%len(c.Peers)]
		if status, err := p.Try(http.MethodPost, "/api/v0/"+ask.command+"&allow-offline=true",
			ask.token); err != nil || status != ask.want {
			t.Errorf("%s through %s: status %d, %v, want %d", ask.command, p.Name, status, err, ask.want)
		}
	}
	list, err := c.Peers[0].RPC("key/list")
	if err != nil {
		t.Fatal(err)
	}
	var found struct{ Keys []struct{ Name, ID string } }
	if err := json.Unmarshal([]byte(list), &found); err != nil || len(found.Keys) != 4 {
		t.Fatalf("key/list: %s, %v, want 4 keys", list, err)
	}
	for _, key := range found.Keys {
		if key.Name == "shop" {
			continue
		}
		if at, err := c.Peers[1].RPC("name/resolve", key.ID); err != nil ||
			!strings.Contains(at, content) {
			t.Errorf("name of the key %s on %s: %s, %v, want %s", key.Name, c.Peers[1].Name, at,
				err, content)
		}
	}
}
