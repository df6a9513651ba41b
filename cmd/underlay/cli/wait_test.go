package cli

import (
	"bytes"
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/client"
)

// The progress of a wait has the number of holders and the fetched bytes.
func TestWaitShowsProgress(t *testing.T) {
	answers := []string{
		`{"cid":"c","peer_map":{"1":{"status":"pinned"},` +
			`"2":{"status":"pinning","progress":{"nodes":7,"bytes":1536}},` +
			`"3":{"status":"pinning","progress":{"nodes":3,"bytes":512}}}}`,
		`{"cid":"c","peer_map":{"1":{"status":"pinned"},"2":{"status":"pinned"},` +
			`"3":{"status":"pinned"}}}`,
	}
	asked := 0
	peer := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = w.Write([]byte(answers[asked] + "\n"))
		asked++
	}))
	defer peer.Close()
	api, err := client.New(client.Options{URL: peer.URL})
	if err != nil {
		t.Fatal(err)
	}
	var shown bytes.Buffer
	s := &session{api: api, out: &sink{w: &shown}, bar: &progress{w: &shown, on: true}}
	if err := awaitHolders(t.Context(), s, []string{"c"}); err != nil {
		t.Fatal(err)
	}
	if want := "1 of 3 peers, fetched 2.0 KiB, 10"; !strings.Contains(shown.String(), want) {
		t.Errorf("shown %q, want %q", shown.String(), want)
	}
}

// A wait that ends early reports its progress, and whether the user or the timeout has ended it.
func TestWaitEndsEarly(t *testing.T) {
	s := &session{settings: settings{timeout: time.Second}}
	for _, c := range []struct {
		cause error
		want  string
		code  int
	}{
		{context.Canceled, "interrupted while waiting; the peers continue: 1 of 3", exitInterrupted},
		{context.DeadlineExceeded, "timed out after 1s: 1 of 3", exitFailed},
	} {
		if err := s.explain(gaveUp(c.cause, "1 of 3")); err.Error() != c.want || ExitCode(err) != c.code {
			t.Errorf("%v: %q with exit code %d", c.cause, err, ExitCode(err))
		}
	}
}
