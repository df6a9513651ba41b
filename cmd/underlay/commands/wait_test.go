package commands

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/client"
	"github.com/underlay/underlay/test/testkit"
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
	queried := 0
	peer := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = w.Write([]byte(answers[queried] + "\n"))
		queried++
	}))
	defer peer.Close()
	api, err := client.New(client.Options{URL: peer.URL})
	testkit.Must(t, err)
	var shown bytes.Buffer
	s := cli.NewSession(cli.Environment{Stdout: &shown}, api)
	s.Progress = cli.NewProgress(&shown)
	testkit.Must(t, awaitHolders(t.Context(), s, []string{"c"}))
	if want := "1 of 3 peers, fetched 2.0 KiB, 10"; !strings.Contains(shown.String(), want) {
		t.Errorf("shown %q, want %q", shown.String(), want)
	}
}
