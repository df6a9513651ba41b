package accounts

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"

	"github.com/underlay/underlay/consensus/lease"
	"github.com/underlay/underlay/internal/peerstate"
	"github.com/underlay/underlay/proxy/member"
)

// A peer that was cut off before the first credential must not take a change for the operator's.
func TestPeerThatMissedTheFirstCredential(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rigs := newRigs(t, 2, nil)
		cut := rigs[1]
		cut.want(passed, "POST", "/api/v0/pin/rm", "", "")
		cut.values.Cut(true)
		rigs[0].token("", `"admin"`)
		for _, path := range []string{"/api/v0/pin/rm", "/api/v0/add", "/pins/x",
			"/api/v0/config?arg=a&arg=b", "/api/v0/config/a?arg=b", "/api/v0/config/show?peer=other",
			"/psa/pins", "/access/tokens", "/restore", "/ui/admin/tokens", "/api/v0/swarm/filters/add"} {
			cut.want(http.StatusServiceUnavailable, "POST", path, "", "")
		}
		cut.want(passed, "POST", "/api/v0/cat", "", "")
		cut.want(passed, "POST", "/api/v0/config?arg=a&consistency=stale", "", "")
		cut.want(passed, "GET", "/backup?consistency=stale", "", "")
		cut.values.Cut(false)
		cut.want(http.StatusUnauthorized, "POST", "/api/v0/pin/rm", "", "")
	})
}

// A peer that is catching up may have missed a revocation, so a token does not open its console.
// It does on a peer that has given up waiting for a leader.
func TestConsoleOfAPeerThatMissedARevocation(t *testing.T) {
	state := peerstate.New(peerstate.Ready)
	r := newRigs(t, 1, func(o *Options) { o.State = state })[0]
	_, token := r.token("", `"admin"`)
	r.values.Cut(true)
	r.values.AgeLease(lease.Duration) // as after a restart
	state.Set(peerstate.State{Phase: peerstate.CatchingUp})
	r.want(http.StatusServiceUnavailable, "GET", "/ui/", token, "")
	state.Set(peerstate.State{Phase: peerstate.NoMajority})
	r.want(passed, "GET", "/ui/", token, "")
}

// The first credential aborts the requests that were admitted without one, except its own.
func TestFirstCredentialAbortsRunningRequests(t *testing.T) {
	for path, aborted := range map[string]bool{"/api/v0/add": true, "/api/v0/log/tail": true,
		"/restore": false, "/backups/jobs": false, "/ui/admin/tokens": false} {
		r := newRigs(t, 1, nil)[0]
		var ended error
		handler := r.guard.Wrap(http.HandlerFunc(func(_ http.ResponseWriter, req *http.Request) {
			r.token("", `"admin"`)
			ended = context.Cause(req.Context())
		}), Private)
		var panicked any
		func() {
			defer func() { panicked = recover() }()
			handler.ServeHTTP(httptest.NewRecorder(), httptest.NewRequest("POST", path, nil))
		}()
		if errors.Is(ended, errRevoked) != aborted || (panicked == http.ErrAbortHandler) != aborted {
			t.Errorf("%s: ended with %v and the panic %v, want aborted: %t", path, ended, panicked,
				aborted)
		}
	}
}

// A peer without the cluster's rules describes itself and refuses the rest, also to the admin token
// and to members that forward a request.
func TestRequestsToAPeerWithoutRules(t *testing.T) {
	const admin = "admin-token-of-more-than-32-characters"
	state := peerstate.New(peerstate.Ready)
	state.Set(peerstate.State{Phase: peerstate.Joining, Reason: errors.New("waiting")})
	r := newRigs(t, 1, func(o *Options) { o.State, o.AdminToken = state, admin })[0]
	members := r.guard.WrapMembers(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(passed)
	}))
	const refused = http.StatusServiceUnavailable
	for _, c := range []struct {
		method, path string
		want         int
	}{
		{"GET", "/health/consensus", passed}, {"GET", "/metrics", passed}, {"GET", "/ui/", passed},
		{"GET", "/debug/diag", passed}, {"POST", "/api/v0/id", passed},
		{"GET", "/allocations?consistency=stale", refused}, {"GET", "/ui/pins", refused},
		{"POST", "/api/v0/pin/ls", refused}, {"POST", "/api/v0/repo/gc", refused},
		{"POST", "/restore", refused}, {"GET", "/unknown", refused},
	} {
		for via, handler := range map[string]http.Handler{"a client": r.handler, "a member": members} {
			req, got := httptest.NewRequest(c.method, c.path, nil), httptest.NewRecorder()
			req.Header.Set("Authorization", "Bearer "+admin)
			req.Header.Set(member.Header, r.id.String())
			if handler.ServeHTTP(got, req); got.Code != c.want {
				t.Errorf("%s %s from %s: status %d, want %d", c.method, c.path, via, got.Code, c.want)
			}
		}
	}
	got := httptest.NewRecorder()
	if members.ServeHTTP(got, httptest.NewRequest("POST", "/node/vitals", nil)); got.Code != passed {
		t.Errorf("a member's own question: status %d", got.Code)
	}
}
