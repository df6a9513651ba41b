package gateway

import (
	"context"
	"io"
	"net/http"
	"testing"
	"time"

	"github.com/ipfs/boxo/files"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/test/testkit"
)

// incomplete adds a file with a block that no peer has.
func incomplete(t *testing.T, block int) (g *running, path string) {
	t.Helper()
	node := newNode(t, true, nil) // online, so it keeps searching for missing blocks
	root := add(t, node, files.NewBytesFile(testkit.Noise(0, 3<<20)))
	file, err := node.DAG.Get(t.Context(), root.RootCid())
	if err != nil {
		t.Fatal(err)
	}
	if err := node.Blockstore.DeleteBlock(t.Context(), file.Links()[block].Cid); err != nil {
		t.Fatal(err)
	}
	return start(t, Options{
		Node: node, ShutdownTimeout: time.Second,
		Limits: Limits{RetrievalTimeout: time.Second, MinSendRate: 1 << 10,
			MaxReadPause: time.Nanosecond},
	}), root.String()
}

// A balancer considers a peer broken that ends a connection without a status, so each response
// reports missing content as long as nothing was sent, after any wait, in every format and for
// every method.
func TestWaitingEndsWithAStatus(t *testing.T) {
	g, path := incomplete(t, 0)
	for _, c := range []struct{ method, query, ranges string }{
		{"GET", "", ""}, {"GET", "?filename=a.mp4", ""}, {"GET", "?filename=a.mp4", "bytes=0-9"},
		{"GET", "", "bytes=0-9,100-109"},
		{"GET", "?format=car", ""}, {"GET", "?format=tar", ""}, {"HEAD", "", ""},
	} {
		t.Run(c.method+c.query+c.ranges, func(t *testing.T) {
			t.Parallel()
			header := []string{}
			if c.ranges != "" {
				header = append(header, "Range", c.ranges)
			}
			if got := ask(t, c.method, g.url+path+c.query,
				header...); got.StatusCode != http.StatusGatewayTimeout {
				t.Errorf("%s: %s", got.Status, got.body)
			}
		})
	}
}

// A request that waits for content while the peer stops is told to retry elsewhere.
func TestStoppingEndsWithAStatus(t *testing.T) {
	t.Parallel()
	node := newNode(t, true, nil)
	absent := add(t, newNode(t, false, nil), files.NewBytesFile([]byte("nobody here has this")))
	g := start(t, Options{Node: node, ShutdownTimeout: time.Minute,
		Limits: Limits{RetrievalTimeout: time.Hour}})
	if g.stopDelay != 59*time.Second {
		t.Errorf("requests may wait for %v of a shutdown of one minute", g.stopDelay)
	}
	// Shorten only the wait: a busy machine may need longer than the margin to send the response.
	g.stopDelay = time.Millisecond
	answered := make(chan error, 1)
	var got *http.Response
	go func() {
		req, err := http.NewRequestWithContext(context.Background(), http.MethodGet,
			g.url+absent.String(), nil)
		if err == nil {
			got, err = http.DefaultTransport.RoundTrip(req)
		}
		answered <- err
	}()
	wanted := node.Exchange.(interface{ GetWantlist() []cid.Cid })
	testkit.Await(t, "the request waits", func() bool { return len(wanted.GetWantlist()) > 0 })
	g.cancel()
	if err := <-answered; err != nil {
		t.Fatal(err)
	}
	_, _ = io.Copy(io.Discard, got.Body)
	got.Body.Close()
	if got.StatusCode != http.StatusServiceUnavailable || got.Header.Get("Retry-After") == "" {
		t.Errorf("%s, %v", got.Status, got.Header)
	}
	if err := g.ended(t); err != nil {
		t.Error(err)
	}
}
