package gateway

import (
	"context"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/ipfs/boxo/blockservice"
	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/boxo/files"
	"github.com/ipfs/boxo/namesys"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/test/testkit"
)

// lateStore withholds one block until arrived is closed.
type lateStore struct {
	blockstore.Blockstore
	late    cid.Cid
	arrived chan struct{}
}

// Get implements blockstore.Blockstore.
func (s lateStore) Get(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	if c == s.late {
		select {
		case <-s.arrived:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	return s.Blockstore.Get(ctx, c)
}

// slowShop publishes a text as app.js. Its compression cannot end before finish is called.
func slowShop(t *testing.T, text string) (s *shop, file cid.Cid, finish func()) {
	s = newShop(t)
	s.publish(t, folder(map[string]string{"app.js": text}), version{})
	file = add(t, s.node, files.NewBytesFile([]byte(text))).RootCid()
	root, err := s.node.DAG.Get(t.Context(), file)
	if err != nil {
		t.Fatal(err)
	}
	store := lateStore{s.node.Blockstore, root.Links()[len(root.Links())-1].Cid, make(chan struct{})}
	s.node.Blocks = blockservice.New(store, s.node.Exchange)
	use, err := s.Replace(complete(Options{Node: s.node, Policy: s.policy, Sites: s,
		WrapNames: func(namesys.NameSystem) namesys.NameSystem { return s }}))
	if err != nil {
		t.Fatal(err)
	}
	use()
	return s, file, func() { close(store.arrived) }
}

// hangUpAfterHeader returns the header of the response for app.js.
func (s *shop) hangUpAfterHeader(t *testing.T, method string, header http.Header) *http.Response {
	t.Helper()
	req, err := http.NewRequestWithContext(t.Context(), method, s.url+"/app.js", nil)
	if err != nil {
		t.Fatal(err)
	}
	req.Host, req.Header = "shop.test", header
	transport := &http.Transport{DisableKeepAlives: true, ResponseHeaderTimeout: 10 * time.Second}
	res, err := transport.RoundTrip(req)
	if err != nil {
		t.Fatal(err)
	}
	res.Body.Close()
	return res
}

// A visitor gets the file as it is while its copy is not ready. The work continues without
// visitors.
func TestSlowCompressionHidesNoFile(t *testing.T) {
	text := script(16_000) // two blocks
	for name, row := range map[string]struct {
		method, coding string
		header, value  string // CID stands for that of the file
		status         int
		tag            string
		copies         uint64
	}{
		"gzip":   {"GET", "gzip", "", "", 200, `"CID"`, 1},
		"Brotli": {"GET", "br", "", "", 200, `"CID"`, 1},
		"HEAD":   {"HEAD", "br", "", "", 200, `"CID"`, 1},
		"range":  {"GET", "br", "Range", "bytes=0-9", 206, `"CID"`, 0},
		"cached": {"GET", "br", "If-None-Match", `"CID"`, 304, `"CID"`, 1},
		"cached compressed": {"GET", "gzip", "If-None-Match", `W/"CID.gz"`, 304, `W/"CID.gz"`,
			0},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, file, finish := slowShop(t, text)
			withCID := strings.NewReplacer("CID", file.String()).Replace
			header := http.Header{"Accept-Encoding": {row.coding}}
			if row.header != "" {
				header.Set(row.header, withCID(row.value))
			}
			for range 2 { // the second header comes from memory
				got := s.hangUpAfterHeader(t, row.method, header)
				if h := got.Header; got.StatusCode != row.status || h["Content-Encoding"] != nil ||
					h.Get("Etag") != withCID(row.tag) || h.Get("Vary") != "Accept, Accept-Encoding" {
					t.Fatalf("%s %v", got.Status, h)
				}
			}
			finish()
			stats := s.active.Load().cache.Stats
			testkit.Await(t, "the copy is made", func() bool {
				return stats()["compressed"].Entries == row.copies
			})
			if decoded(t, s.awaitCompressed(t, "/app.js", row.coding)) != text {
				t.Error("the copy has other content")
			}
			if got := stats()["compressed"].Misses; got != 1 {
				t.Errorf("the file was compressed %d times", got)
			}
		})
	}
}
