package gateway

import (
	"io"
	"net/http"
	"testing"
	"time"

	"github.com/ipfs/boxo/files"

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

// A response whose content stops arriving is cut, even if it is one of many on its connection. The
// others continue.
func TestContentThatStopsIsCut(t *testing.T) {
	t.Parallel()
	node := newNode(t, true, nil) // online, so it keeps searching for missing blocks
	root := add(t, node, files.NewBytesFile(testkit.Noise(0, 3<<20)))
	fine := add(t, node, files.NewBytesFile([]byte("fine")))
	file, err := node.DAG.Get(t.Context(), root.RootCid())
	if err != nil {
		t.Fatal(err)
	}
	if err := node.Blockstore.DeleteBlock(t.Context(), file.Links()[9].Cid); err != nil {
		t.Fatal(err)
	}
	g := start(t, Options{Node: node, Limits: Limits{RetrievalTimeout: time.Second / 5}})
	for name, ofHTTP2 := range map[string]bool{"HTTP/1.1": false, "HTTP/2": true} {
		transport := &http.Transport{Protocols: new(http.Protocols)}
		transport.Protocols.SetUnencryptedHTTP2(ofHTTP2)
		transport.Protocols.SetHTTP1(!ofHTTP2)
		client := &http.Client{Transport: transport}
		for _, request := range []string{root.String(), root.String() + "?format=car",
			root.String() + "?format=tar", root.String()} {
			resp, err := client.Get(g.url + request)
			if err != nil {
				t.Fatal(err)
			}
			n, err := io.Copy(io.Discard, resp.Body)
			if resp.Body.Close(); resp.StatusCode != 200 || n < 1<<20 || err == nil {
				t.Errorf("%s, %s: %s, %d bytes, %v; want some of them and an error", name, request,
					resp.Status, n, err)
			}
			if resp, err = client.Get(g.url + fine.String()); err != nil {
				t.Fatalf("%s, another request: %v", name, err)
			}
			if resp.Body.Close(); resp.StatusCode != 200 || (resp.ProtoMajor == 2) != ofHTTP2 {
				t.Errorf("%s, another request: %s %s", name, resp.Proto, resp.Status)
			}
		}
		transport.CloseIdleConnections()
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
