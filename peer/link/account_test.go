package link

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/underlay/underlay/consensus/authz"
)

// tripper serves a request with a handler, without a network.
type tripper struct{ http.Handler }

func (t tripper) RoundTrip(req *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	t.ServeHTTP(w, req)
	return w.Result(), nil
}

// The owner of a request comes with it to another member, with all of its limits; what a client has
// sent under that name does not.
func TestOwnerGoesAlong(t *testing.T) {
	var got authz.Owner
	member := accountTransport{
		tripper{FromMembers(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
			got = authz.OwnerOf(r.Context())
			if r.Header.Get(accountHeader) != "" {
				t.Error("the header has come through")
			}
		}))}}
	for name, want := range map[string]authz.Owner{
		"one with a quota": {Name: "user a&b=ü", Confined: true, MaxPins: 5, MaxBytes: 1 << 60},
		"an administrator": {Name: "token 1"},
		"the cluster":      {},
	} {
		req := httptest.NewRequest(http.MethodPost, "http://peer/pins/x", nil)
		req.Header.Set(accountHeader, "name=somebody&pins=0&bytes=0")
		req = req.WithContext(authz.WithOwner(req.Context(), want))
		resp, err := member.RoundTrip(req)
		if err != nil || resp.StatusCode != http.StatusOK {
			t.Fatal(resp, err)
		}
		if got != want {
			t.Errorf("%s: the member acts for %+v", name, got)
		}
		if req.Header.Get(accountHeader) == "" {
			t.Errorf("%s: the client's own request was changed", name)
		}
	}
	for _, sent := range []string{"name=a&pins=x&bytes=1", "name=a", "%zz"} {
		req := httptest.NewRequest(http.MethodPost, "/pins/x", nil)
		req.Header.Set(accountHeader, sent)
		if resp, _ := (tripper{FromMembers(http.NotFoundHandler())}).RoundTrip(
			req); resp.StatusCode != http.StatusBadRequest {
			t.Errorf("%q is answered %d", sent, resp.StatusCode)
		}
	}
}

// Earlier releases send no account for the operator, and read none as the operator. A context
// without an owner must not become the operator on its way.
func TestOnlyTheOperatorSendsNoAccount(t *testing.T) {
	var sent string
	var refused error
	serve := FromMembers(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		refused = authz.CheckOwner(r.Context())
	}))
	member := accountTransport{tripper{http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		sent = r.Header.Get(accountHeader)
		serve.ServeHTTP(w, r.WithContext(t.Context())) // the network carries no context
	})}}
	for _, c := range []struct {
		ctx  context.Context
		sent string
		err  error
	}{
		{authz.AsOperator(t.Context()), "", nil},
		{t.Context(), "apart=true&bytes=0&confined=true&name=nobody&pins=0&publishes=",
			authz.ErrNoOwner},
	} {
		req := httptest.NewRequestWithContext(c.ctx, http.MethodPost, "http://peer/pins/x", nil)
		if _, err := member.RoundTrip(req); err != nil {
			t.Fatal(err)
		}
		if sent != c.sent || !errors.Is(refused, c.err) {
			t.Errorf("sent %q and got %v, want %q and %v", sent, refused, c.sent, c.err)
		}
	}
}
