package itest

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"mime/multipart"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/test/testkit"
)

// cutRequest sends a request without a body, and disconnects after a second.
func cutRequest(t testing.TB, url string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, url, nil)
	if err != nil {
		t.Fatal(err)
	}
	resp, err := newClient().Do(req)
	if err == nil {
		_, err = ReadResponse(resp)
	}
	if !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("%s: %v, want no answer within a second", url, err)
	}
}

// A client can add many files through a balancer that streams in both directions. The response to
// the first file does not end the upload of the others.
func testAddOfManyFilesThroughBalancer(t *testing.T, c *Cluster) {
	addManyFiles(t, c, c.Balance())
}

func testAddOfManyFilesThroughEndpoint(t *testing.T, c *Cluster) { addManyFiles(t, c, c.Endpoint) }

func addManyFiles(t *testing.T, c *Cluster, b *Peer) {
	repeats := testkit.Scaled(4000, 10_000)
	for _, query := range []string{"", "progress=true", "wrap-with-directory=true&progress=true",
		"silent=true"} {
		body, pipe := io.Pipe()
		form := multipart.NewWriter(pipe)
		go func() {
			for i := range 50 {
				part, err := form.CreateFormFile("file", fmt.Sprint("file", i))
				if err == nil {
					_, err = part.Write(bytes.Repeat([]byte(fmt.Sprintln(query, i)), repeats))
				}
				if err != nil {
					pipe.CloseWithError(err)
					return
				}
			}
			pipe.CloseWithError(form.Close())
		}()
		began := time.Now()
		resp, err := b.http.Post(b.API+"/api/v0/add?"+query, form.FormDataContentType(), body)
		if err != nil {
			t.Fatalf("%q: %v", query, err)
		}
		answer, err := ReadResponse(resp)
		if want := 50; err != nil || !strings.Contains(query, "silent") &&
			strings.Count(string(answer), `"Hash"`) < want {
			t.Errorf("add?%s of %d files: %d bytes of answer, %v", query, want, len(answer), err)
		}
		t.Logf("add?%s took %s", query, time.Since(began).Round(time.Millisecond))
	}
	// The stock client reads the response while it sends.
	for _, api := range []string{b.API, c.Peers[0].API} {
		out := IPFS(t, "--api", Multiaddr(api), "add", "-r", "--progress", root()+"/peer/members")
		if !strings.Contains(out, "added") || !strings.Contains(out, "members/book.go") {
			t.Errorf("ipfs add through %s printed %s", api, out)
		}
	}
}

// Collections run during slow uploads of every kind, keep their blocks, and delay no other add.
func testCollectionsDuringUploads(t *testing.T, c *Cluster) {
	p := c.Leader() // which receives uploads into the files
	var ends []func() (root string)
	seed := testkit.Seed(t)
	for i, route := range []string{
		"/api/v0/add?chunker=size-1024", "/api/v0/add?chunker=size-1024&pin=false&to-files=/slow",
		"/add?chunker=size-1024", "/api/v0/dag/import", "/add?format=car",
	} {
		ends = append(ends, p.beginSlowUpload(t, route, seed+uint64(i)))
	}
	for name, collect := range map[string]func() error{
		"RPC":  p.collect,
		"REST": func() error { _, err := p.Do(http.MethodPost, "/ipfs/gc"); return err },
	} {
		if err := collect(); err != nil {
			t.Fatalf("collect through the %s API: %v", name, err)
		}
		p.mustAdd(t, []byte("after a collection through the API of "+name), "")
	}
	for _, end := range ends {
		if err := p.hasDAG(end()); err != nil {
			t.Error(err)
		}
	}
}

// beginSlowUpload returns when the peer has stored a part of an upload. end sends the rest.
func (p *Peer) beginSlowUpload(t *testing.T, route string, seed uint64) (end func() (root string)) {
	content, root := testkit.Noise(seed, 500_000), ""
	if !strings.Contains(route, "chunker") {
		d := dagShape{seed: seed, roots: 1, branches: 1, leaves: 500, size: 1000}
		top, err := d.root(0)
		if err != nil {
			t.Fatal(err)
		}
		content, root = d.mustCAR(t), top.Cid().String()
	}
	before, err := p.blocks()
	if err != nil {
		t.Fatal(err)
	}
	cut := len(content) - 1000
	upload := p.beginAdd(t, route, content[:cut])
	Eventually(t, time.Minute, func() error {
		now, err := p.blocks()
		if err == nil && len(now) < len(before)+100 {
			err = fmt.Errorf("%s has stored %d blocks", route, len(now)-len(before))
		}
		return err
	})
	return func() string { return cmp.Or(upload.end(content[cut:]), root) }
}

// `pin add --progress` reports the fetched blocks, through the balancer too.
func testPinAddShowsProgress(t *testing.T, c *Cluster) {
	for i, p := range []*Peer{c.Peers[1], c.Endpoint, c.Balance()} {
		d := dagShape{seed: uint64(i), roots: 1, branches: 4, leaves: 200, size: 5000}
		roots, err := c.Peers[0].importDAG(d, "pin-roots=false")
		if err != nil {
			t.Fatal(err)
		}
		answer, err := p.RPC("pin/add", roots[0], "progress=true")
		if err != nil {
			t.Fatal(err)
		}
		c.Acked(roots[0])
		lines := strings.Split(strings.TrimSpace(answer), "\n")
		if len(lines) < 2 || lines[len(lines)-1] != `{"Pins":["`+roots[0]+`"]}` ||
			!strings.HasPrefix(lines[len(lines)-2], fmt.Sprintf(`{"Progress":%d,"Bytes":`, d.blocks())) {
			t.Errorf("pin/add through %s: %s, want a progress of %d blocks and the pin", p.Name, answer,
				d.blocks())
		}
		t.Logf("%d lines through %s", len(lines), p.Name)
	}
}
