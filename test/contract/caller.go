package contract

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/client"
	"github.com/underlay/underlay/test/itest"
	"github.com/underlay/underlay/test/testkit"
)

const adminToken = "the-admin-token-of-the-contract-suite"

// cluster is a running cluster with tenants.
type cluster struct {
	*itest.Cluster
	turn int // selects the peer for the next request
}

// startCluster starts peers in dir, which may contain the file secret.
func startCluster(t *testing.T, dir string, peers int) *cluster {
	t.Helper()
	settings := filepath.Join(t.TempDir(), "settings.yaml")
	text := "api: {admin_token: " + adminToken + "}\n"
	testkit.WriteFile(t, settings, text)
	c := itest.Start(t, "--dir", dir, "--peers", strconv.Itoa(peers), "--config", settings)
	c.As(adminToken)
	running := &cluster{Cluster: c}
	running.setTenants(t, true)
	return running
}

func (c *cluster) setTenants(t *testing.T, on bool) {
	t.Helper()
	if _, err := c.caller(t, account{token: adminToken}).Client.SetTenants(t.Context(),
		on); err != nil {
		t.Fatalf("switch the tenants: %v", err)
	}
}

// account has the credentials of a tenant, or of the operator.
type account struct {
	name, id string
	token    string
	key      api.S3Key
}

// Caller sends the requests of one account to one peer.
type Caller struct {
	*itest.Peer                // with the account's token
	Client      *client.Client // with the same token
	S3Key       api.S3Key
	Context     context.Context

	token    string
	operator *itest.Peer
}

// caller returns the clients of an account for the next peer. The peers take turns, so a resource
// must read the changes that were made through others.
func (c *cluster) caller(t *testing.T, a account) *Caller {
	t.Helper()
	p := c.Peers[c.turn%len(c.Peers)]
	c.turn++
	api, err := client.New(client.Options{URL: p.API, Token: a.token})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(api.Close)
	return &Caller{Peer: p.As(a.token), Client: api, S3Key: a.key, Context: t.Context(),
		token: a.token, operator: p}
}

// Store puts content on the caller's peer without a pin, and returns its CID.
func (c *Caller) Store(content []byte) (cid string, err error) {
	return c.operator.PutBlock(content)
}

// JSON sends a request to a path of the private listener, such as /names. in is sent and out
// received as JSON; both may be nil. A status from 300 on is an error.
func (c *Caller) JSON(method, path string, in, out any) error {
	var body bytes.Buffer
	if in != nil {
		if err := json.NewEncoder(&body).Encode(in); err != nil {
			return err
		}
	}
	r, err := http.NewRequestWithContext(c.Context, method, c.API+path, &body)
	if err != nil {
		return err
	}
	r.Header.Set("Authorization", "Bearer "+c.token)
	r.Header.Set("Content-Type", "application/json")
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	answer, err := io.ReadAll(resp.Body)
	if err != nil {
		return err
	}
	if resp.StatusCode >= http.StatusMultipleChoices {
		return fmt.Errorf("%s %s: %s: %s", method, path, resp.Status, bytes.TrimSpace(answer))
	}
	if out == nil {
		return nil
	}
	return json.Unmarshal(answer, out)
}
