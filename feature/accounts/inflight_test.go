package accounts

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/test/testkit"
)

// serveEndless serves requests that never end, behind the guard of a peer.
func serveEndless(t *testing.T, r *rig) (url string, begun chan struct{}) {
	begun = make(chan struct{})
	server := httptest.NewServer(
		r.guard.Wrap(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
			w.WriteHeader(http.StatusOK)
			_ = http.NewResponseController(w).Flush()
			begun <- struct{}{}
			<-req.Context().Done()
		}), Private))
	t.Cleanup(server.Close)
	return server.URL, begun
}

// startEndless sends a request to serveEndless. The channel gets the error that ends the response.
func startEndless(t *testing.T, req *http.Request, begun chan struct{}) chan error {
	req.RequestURI = ""
	resp, err := http.DefaultClient.Do(req.WithContext(t.Context()))
	testkit.Must(t, err)
	<-begun
	done := make(chan error, 1)
	go func() {
		defer resp.Body.Close()
		_, err := resp.Body.Read(make([]byte, 1))
		done <- err
	}()
	return done
}

// A revocation cancels the running requests of the credential on all peers, and no others.
func TestRunningRequestsEndWithTheirCredential(t *testing.T) {
	t.Parallel()
	rigs := newRigs(t, 2, withAdmin)
	url, begun := serveEndless(t, rigs[1])
	const alice = `{"name": "alice", "password": "correct horse", "scopes": ["pin"]}`
	rigs[0].want(http.StatusCreated, "POST", "/access/users", adminToken, alice)
	id, token := rigs[0].token(adminToken, `"read"`)
	_, other := rigs[0].token(adminToken, `"read"`)
	ended := make(map[string]chan error)
	for _, c := range []struct{ name, method, target, credential string }{
		{"token", "GET", "/pins", token}, {"user", "POST", "/pins/x", "alice:correct horse"},
		{"other", "GET", "/pins", other},
	} {
		req := rigs[0].request(c.method, url+c.target, c.credential, "")
		ended[c.name] = startEndless(t, req, begun)
	}
	broken := func(name string) {
		t.Helper()
		select {
		case err := <-ended[name]:
			if err == nil || err.Error() == "EOF" {
				t.Errorf("the request of the %s looks complete: %v", name, err)
			}
		case <-time.After(20 * time.Second):
			t.Fatalf("the request of the %s goes on", name)
		}
	}
	rigs[0].want(http.StatusNoContent, "DELETE", "/access/tokens/"+id, adminToken, "")
	broken("token")
	rigs[0].want(http.StatusOK, "PUT", "/access/users/alice", adminToken, `{"scopes": ["read"]}`)
	broken("user")
	select {
	case err := <-ended["other"]:
		t.Errorf("another request ended: %v", err)
	default:
	}
	running := func() int {
		n := &rigs[1].registry.running
		n.mu.Lock()
		defer n.mu.Unlock()
		return len(n.requests)
	}
	if n := running(); n != 1 {
		t.Errorf("%d requests are registered, 1 runs", n)
	}
}

// A credential that revokes itself still gets a response.
func TestRevokingOneself(t *testing.T) {
	r := newRigs(t, 1, withAdmin)[0]
	id, token := r.token(adminToken, `"admin"`)
	r.want(http.StatusNoContent, "DELETE", "/access/tokens/"+id, token, "")
}

// A token's name in the place of its ID revokes nothing, and the error has the ID.
func TestRevokingByName(t *testing.T) {
	r := newRigs(t, 1, withAdmin)[0]
	id, token := r.token(adminToken, `"read"`)
	if got := r.want(http.StatusNotFound, "DELETE", "/access/tokens/test", adminToken,
		""); !strings.Contains(got, id) {
		t.Errorf("the error lacks the ID %s: %s", id, got)
	}
	r.want(http.StatusOK, "GET", "/access/self", token, "")
}

// Endless requests end when their credential expires. Others may go on.
func TestEndlessRequestsEndWhenTheirCredentialExpires(t *testing.T) {
	t.Parallel()
	r := newRigs(t, 1, withAdmin)[0]
	url, begun := serveEndless(t, r)
	_, short := r.token(adminToken, `"pin"`, `"expire_in": "2s"`)
	_, long := r.token(adminToken, `"pin"`, `"expire_in": "1h"`)
	ended := make(map[string]chan error)
	for _, c := range []struct{ name, method, target, token string }{
		{"stream", "GET", "/events", short}, {"upload", "POST", "/pins/x", short},
		{"stream of another", "GET", "/events", long},
	} {
		req := r.request(c.method, url+c.target, c.token, "")
		ended[c.name] = startEndless(t, req, begun)
	}
	select {
	case err := <-ended["stream"]:
		if err == nil || err.Error() == "EOF" {
			t.Errorf("the stream looks complete: %v", err)
		}
	case <-time.After(20 * time.Second):
		t.Fatal("the stream goes on after its credential has expired")
	}
	for _, name := range []string{"upload", "stream of another"} {
		select {
		case err := <-ended[name]:
			t.Errorf("the %s ends: %v", name, err)
		default:
		}
	}
}
