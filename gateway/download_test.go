package gateway

import (
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/boxo/files"

	"github.com/underlay/underlay/internal/traffic"
	"github.com/underlay/underlay/test/testkit"
)

// The file exceeds the allowance of visitors, and fits once into that of keys.
func TestDownloadBeyondTheAllowanceIsRefused(t *testing.T) {
	node := newNode(t, false, nil)
	root := add(t, node, files.NewBytesFile(testkit.Noise(0, 170_000)))
	file, page := root.String(), add(t, node, files.NewBytesFile([]byte("page"))).String()
	folderOf := func(name string) string {
		return add(t, node, files.NewMapDirectory(map[string]files.Node{
			name: files.NewBytesFile(testkit.Noise(0, 170_000))})).String() + "/"
	}
	folder, website := folderOf("film"), folderOf("index.html")
	g := start(t, Options{Node: node, Traffic: openMeter(t, traffic.Limits{Monthly: 2e6})})
	for _, c := range []struct {
		request string // the method, the path, and a header's name and value
		status  int
	}{
		{"GET " + file, 429},
		{"HEAD " + file, 200},
		{"GET " + file, 429}, // the response is cached
		{"GET " + file + "?format=raw", 429},
		{"HEAD " + file + "?format=raw", 200},
		{"GET " + file + "?format=tar", 429},
		{"GET " + folder + "?format=tar", 429},
		{"GET " + folder + "?download=zip", 429},
		{"HEAD " + folder + "?download=zip", 200},
		{"GET " + folder + "?format=car&dag-scope=block", 200},
		{"GET " + website, 429},
		{"GET " + file + " Range bytes=0-9", 206},
		{"GET " + file + "?format=raw Range bytes=0-9", 206},
		{"GET " + file + ` If-None-Match "` + root.RootCid().String() + `"`, 304},
		{"GET " + page, 200},
		{"GET " + file + " X-Gateway-Key " + validKey, 200},
		{"GET " + file + " X-Gateway-Key " + validKey, 429},
		{"GET " + page + " X-Gateway-Key " + validKey, 200},
	} {
		words := strings.Fields(c.request)
		got := ask(t, words[0], g.url+words[1], words[2:]...)
		wait, _ := strconv.Atoi(got.Header.Get("Retry-After"))
		if got.StatusCode != c.status || (wait > 3600) != (c.status == 429) {
			t.Errorf("%s: %s, Retry-After %d", c.request, got.Status, wait)
		} else if c.status == 429 && (!strings.Contains(string(got.body), "download of 170") ||
			!strings.Contains(got.Header.Get("Cache-Control"), "no-store") ||
			got.Header.Get("Access-Control-Allow-Origin") != "*") {
			t.Errorf("%s: %v %s", c.request, got.Header, got.body)
		}
	}
}

// Each block takes a second of the rate.
func TestRawBlocksFinishInOrder(t *testing.T) {
	const size = 50_000
	node := newNode(t, false, nil)
	url := "http://127.0.0.1" + add(t, node, files.NewBytesFile(testkit.Noise(0, size))).String() +
		"?format=raw"
	synctest.Test(t, func(t *testing.T) {
		m := openMeter(t, traffic.Limits{})
		transport := startOnPipes(t, Options{Node: node, Traffic: m}).Transport()
		defer transport.CloseIdleConnections()
		_, _, _ = fetch(t.Context(), transport, url) // caches it
		m.Set(traffic.Limits{Rate: size})
		began := time.Now()
		var downloads sync.WaitGroup
		for i := range 6 {
			downloads.Go(func() {
				_, n, err := fetch(t.Context(), transport, url)
				if took := time.Since(began); n != size || err != nil || took.Seconds() > float64(i+2) {
					t.Errorf("block %d: %d bytes after %s: %v", i, n, took, err)
				}
			})
			time.Sleep(100 * time.Millisecond)
		}
		downloads.Wait()
	})
}
