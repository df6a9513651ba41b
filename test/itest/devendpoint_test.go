package itest

import (
	"bytes"
	"fmt"
	"net"
	"net/http"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/underlay/underlay/test/testkit"
)

// A client adds and reads through the endpoint while each peer in turn is killed and restarted.
// Only a request that was in flight at a kill may fail.
func TestDevEndpointSurvivesKills(t *testing.T) {
	t.Parallel()
	c := Start(t)
	var kills atomic.Int64 // odd during a kill
	var rounds atomic.Int64
	var stop atomic.Bool
	var added []string
	try := func(request func() error) bool {
		before := kills.Load()
		err := request()
		if err != nil && before%2 == 0 && kills.Load() == before {
			t.Errorf("a request has failed after %d kills: %v", before/2, err)
		}
		return err == nil
	}
	var client sync.WaitGroup
	end := func() {
		stop.Store(true)
		client.Wait()
	}
	defer end()
	client.Go(func() {
		for ; !stop.Load(); rounds.Add(1) {
			content := fmt.Appendf(nil, "through the endpoint: %d", rounds.Load())
			var cid string
			if !try(func() (err error) { cid, err = c.Endpoint.Add(content, ""); return err }) {
				continue
			}
			added = append(added, cid)
			try(func() error { return c.Endpoint.readsBothWays(cid, content) })
		}
	})
	awaitRounds := func() {
		want := rounds.Load() + 5
		Eventually(t, time.Minute, func() error {
			if got := rounds.Load(); got < want {
				return fmt.Errorf("the client has made %d of %d rounds", got, want)
			}
			return nil
		})
	}
	for _, p := range c.Peers {
		awaitRounds()
		kills.Add(1)
		c.Kill(p)
		kills.Add(1)
		awaitRounds()
		c.RestartReady(p)
	}
	awaitRounds()
	end()
	for _, cid := range added {
		c.Acked(cid)
	}
}

// readsBothWays reads a file through the API and through the gateway.
func (p *Peer) readsBothWays(cid string, content []byte) error {
	if got, err := p.RPC("cat", cid); err != nil || got != string(content) {
		return fmt.Errorf("cat: %q, %v", got, err)
	}
	if got, err := p.Fetch("/ipfs/" + cid); err != nil || !bytes.Equal(got, content) {
		return fmt.Errorf("gateway: %q, %v", got, err)
	}
	return nil
}

// The peers check the origin and the host of requests through the endpoint as of their own.
func testEndpointKeepsTheChecks(t *testing.T, c *Cluster) {
	own := strings.TrimPrefix(c.Endpoint.API, "http://")
	for _, row := range []struct {
		host, origin string
		want         int
	}{
		{own, "", http.StatusBadRequest}, // for the CID
		{own, "http://" + own, http.StatusBadRequest},
		{own, "http://other.test", http.StatusForbidden},
		{"rebound.test", "http://rebound.test", http.StatusForbidden},
	} {
		req, err := http.NewRequest(http.MethodPost, c.Endpoint.API+"/pins/invalid", nil)
		testkit.Must(t, err)
		req.Host = row.host
		if row.origin != "" {
			req.Header.Set("Origin", row.origin)
		}
		resp, err := c.Endpoint.http.Do(req)
		testkit.Must(t, err)
		resp.Body.Close()
		if resp.StatusCode != row.want {
			t.Errorf("%+v: got %s", row, resp.Status)
		}
	}
}

// The cluster starts without the endpoint, or without one of its ports.
func TestDevWithoutEndpoint(t *testing.T) {
	t.Parallel()
	base := FreePorts(t)
	taken, err := net.Listen("tcp", localAddr(base+50))
	testkit.Must(t, err)
	defer taken.Close()
	cert, key, _, _ := newAuthority(t, "authority").issue("peer", false)
	withTLS := settingsFile(t, fmt.Sprintf("api: {tls_cert: %q, tls_key: %q}", cert, key))
	for _, row := range []struct {
		args          []string
		says, gateway string
	}{
		{nil, fmt.Sprint("the API has no endpoint on port ", base+50), "http://" + localAddr(base+51)},
		{[]string{"--no-endpoint"}, "Ctrl-C", ""},
		{[]string{"--config", withTLS}, "because the API uses TLS", ""},
	} {
		c := Start(t, append(row.args, "--peers", "1", "--base-port", strconv.Itoa(base))...)
		Eventually(t, time.Minute, func() error {
			return contains(string(testkit.ReadFile(t, filepath.Join(c.Dir, "dev.log"))), row.says)
		})
		_, err := c.Endpoint.Do(http.MethodGet, "http://"+localAddr(base+51)+"/readyz")
		if c.Endpoint.API != "" || c.Endpoint.Gateway != row.gateway ||
			(err == nil) != (row.gateway != "") {
			t.Errorf("%v: got the endpoint %+v and %v, want only the gateway %q", row.args, c.Endpoint, err,
				row.gateway)
		}
		c.closed = true // the invariants are checked without TLS
		c.end()
	}
}
