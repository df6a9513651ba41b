package gateway

import (
	"context"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/ipfs/boxo/files"

	"github.com/underlay/underlay/test/testkit"
)

// floodUntilRefused sends more and more concurrent requests, and returns the first with status 429.
// It cancels the others, so it does not wait for a low rate.
func floodUntilRefused(t *testing.T, url string, header ...string) reply {
	t.Helper()
	var requests sync.WaitGroup
	defer requests.Wait()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, "GET", url, nil)
	testkit.Must(t, err)
	for i := 0; i+1 < len(header); i += 2 {
		req.Header.Set(header[i], header[i+1])
	}
	transport := &http.Transport{DisableKeepAlives: true}
	var refusal atomic.Pointer[http.Response]
	testkit.Await(t, "a flood gets 429", func() bool {
		for range 10 {
			requests.Go(func() {
				if res, err := transport.RoundTrip(req); err == nil {
					_ = res.Body.Close()
					if res.StatusCode == http.StatusTooManyRequests {
						refusal.Store(res)
					}
				}
			})
		}
		return refusal.Load() != nil
	})
	return reply{Response: refusal.Load()}
}

// A browser or a CDN requests many pictures at once, far beyond both limits of a client.
func TestGalleryOverHTTP2(t *testing.T) {
	node := newNode(t, false, nil)
	picture := add(t, node, files.NewBytesFile([]byte("a picture"))).String()
	g := start(t, Options{Node: node, Limits: Limits{ClientRate: 500, ClientBurst: 10,
		ClientRequests: 8}})
	transport := &http.Transport{Protocols: new(http.Protocols)}
	transport.Protocols.SetUnencryptedHTTP2(true)
	defer transport.CloseIdleConnections()
	var requests sync.WaitGroup
	var broken atomic.Int64
	for range 256 {
		requests.Go(func() {
			res, err := (&http.Client{Transport: transport}).Get(g.url + picture)
			if err != nil || res.Body.Close() != nil || res.StatusCode != http.StatusOK {
				broken.Add(1)
			}
		})
	}
	requests.Wait()
	if n := broken.Load(); n > 0 {
		t.Errorf("%d pictures are broken", n)
	}
}
