package gateway

import (
	"context"
	"io"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/ipfs/boxo/blockservice"
	"github.com/ipfs/boxo/exchange"
	"github.com/ipfs/boxo/files"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/test/testkit"
)

// An incomplete CAR or TAR must not look complete.
func TestBrokenOffResponses(t *testing.T) {
	node := newNode(t, false, nil)
	content := files.NewBytesFile(testkit.Noise(0, 3<<20))
	root := add(t, node, content)
	links, err := node.DAG.Get(t.Context(), root.RootCid())
	if err != nil {
		t.Fatal(err)
	}
	if err := node.Blocks.DeleteBlock(t.Context(), links.Links()[9].Cid); err != nil {
		t.Fatal(err)
	}
	g := start(t, Options{Node: node})
	for _, query := range []string{"?format=car", "?format=tar", ""} {
		resp, err := http.Get(g.url + root.String() + query)
		if err != nil {
			t.Fatal(err)
		}
		n, err := io.Copy(io.Discard, resp.Body)
		resp.Body.Close()
		if resp.StatusCode != 200 || n < 1<<20 || err == nil {
			t.Errorf("%q: %s, %d bytes, %v; want some of them and an error", query, resp.Status, n, err)
		}
	}
}

// endlessSearch is an exchange that searches for each block until the caller gives up.
type endlessSearch struct{ exchange.Interface }

func (endlessSearch) GetBlock(ctx context.Context, _ cid.Cid) (blocks.Block, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

func (endlessSearch) GetBlocks(ctx context.Context, _ []cid.Cid) (<-chan blocks.Block, error) {
	found := make(chan blocks.Block)
	context.AfterFunc(ctx, func() { close(found) })
	return found, nil
}

// A response whose content stops arriving is cut, even if it is one of many on its connection. The
// others continue. The clock is virtual.
func TestContentThatStopsIsCut(t *testing.T) {
	t.Parallel()
	node := newNode(t, false, nil)
	root := add(t, node, files.NewBytesFile(testkit.Noise(0, 3<<20)))
	fine := add(t, node, files.NewBytesFile([]byte("fine")))
	file, err := node.DAG.Get(t.Context(), root.RootCid())
	testkit.Must(t, err)
	testkit.Must(t, node.Blockstore.DeleteBlock(t.Context(), file.Links()[9].Cid))
	node.Blocks = blockservice.New(node.Blockstore, endlessSearch{node.Exchange})
	for name, ofHTTP2 := range map[string]bool{"HTTP/1.1": false, "HTTP/2": true} {
		synctest.Test(t, func(t *testing.T) {
			const timeout, url = 30 * time.Second, "http://127.0.0.1"
			listener := startOnPipes(t, Options{Node: node, Limits: Limits{RetrievalTimeout: timeout}})
			transport := listener.Transport()
			defer transport.CloseIdleConnections()
			transport.Protocols = new(http.Protocols)
			transport.Protocols.SetUnencryptedHTTP2(ofHTTP2)
			transport.Protocols.SetHTTP1(!ofHTTP2)
			client := &http.Client{Transport: transport}
			for _, query := range []string{"", "?format=car", "?format=tar", ""} {
				began := time.Now()
				resp, err := client.Get(url + root.String() + query)
				testkit.Must(t, err)
				n, err := io.Copy(io.Discard, resp.Body)
				took := time.Since(began)
				if resp.Body.Close(); resp.StatusCode != 200 || n < 1<<20 || err == nil || took < timeout {
					t.Errorf("%s, %q: %s, %d bytes, %v after %s; want some of them and a timeout", name,
						query, resp.Status, n, err, took)
				}
				if resp, err = client.Get(url + fine.String()); err != nil {
					t.Fatalf("%s, another request: %v", name, err)
				}
				if resp.Body.Close(); resp.StatusCode != 200 || (resp.ProtoMajor == 2) != ofHTTP2 {
					t.Errorf("%s, another request: %s %s", name, resp.Proto, resp.Status)
				}
			}
		})
	}
}

// As long as nothing was sent, a response can still report an error.
func TestFirstBlockThatDoesNotCome(t *testing.T) {
	t.Parallel()
	for name, online := range map[string]bool{"looked for": true, "known to be missing": false} {
		node := newNode(t, online, nil)
		root := add(t, node, files.NewBytesFile(testkit.Noise(0, 3<<20)))
		file, err := node.DAG.Get(t.Context(), root.RootCid())
		if err != nil {
			t.Fatal(err)
		}
		if err := node.Blockstore.DeleteBlock(t.Context(), file.Links()[0].Cid); err != nil {
			t.Fatal(err)
		}
		g := start(t, Options{Node: node, Limits: Limits{RetrievalTimeout: time.Second / 5}})
		for _, query := range []string{"?filename=a.mp4", "", "?format=car", "?format=tar"} {
			resp, err := http.Get(g.url + root.String() + query)
			if err != nil {
				t.Errorf("%s, %q: %v", name, query, err)
				continue
			}
			_, err = io.Copy(io.Discard, resp.Body)
			if resp.Body.Close(); err != nil || resp.StatusCode < 500 || online && resp.StatusCode != 504 {
				t.Errorf("%s, %q: %s, %v", name, query, resp.Status, err)
			}
		}
	}
}
