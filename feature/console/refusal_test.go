package console_test

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/underlay/underlay/feature/console"
)

// Only a browser that opens the root of the listener is sent to the console.
func TestFromRoot(t *testing.T) {
	const browser = "text/html,application/xhtml+xml,*/*;q=0.8"
	h := console.FromRoot(http.NotFoundHandler())
	for _, c := range []struct{ path, accept, to string }{
		{"/", browser, "/ui/"}, {"/", "*/*", ""}, {"/", "", ""}, {"/pins", browser, ""},
	} {
		if to := get(h, c.path, "Accept", c.accept).Header().Get("Location"); to != c.to {
			t.Errorf("%s for %q leads to %q, want %q", c.path, c.accept, to, c.to)
		}
	}
}

// The page of a refusal fits its status, and leads somewhere.
func TestRefusalsLeadOn(t *testing.T) {
	for status, wants := range map[int][]string{
		http.StatusUnauthorized:       {"<h1>Not signed in", "You are signed out.", `"/ui/sign-in"`},
		http.StatusForbidden:          {"<h1>Not allowed", `"/ui/buckets"`, `"/ui/account"`},
		http.StatusServiceUnavailable: {"<h1>Not available", "The reason. Try again in a moment."},
	} {
		w := httptest.NewRecorder()
		console.Dialect(nil)(w, httptest.NewRequest(http.MethodPost, "/ui/add", nil), status,
			errors.New("the reason"))
		for _, want := range wants {
			if !strings.Contains(w.Body.String(), want) {
				t.Errorf("%d, without %q: %s", status, want, w.Body)
			}
		}
	}
}
