package itest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"mime/multipart"
	"net/http"
	"strings"
	"testing"
	"time"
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
		_, err = readAnswer(resp)
	}
	if !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("%s: %v, want no answer within a second", url, err)
	}
}

// A client can add many files through a balancer that streams in both directions. The answer to the
// first file does not end the upload of the others.
func testAddOfManyFilesThroughBalancer(t *testing.T, c *Cluster) {
	b := c.Balance()
	for _, query := range []string{"", "progress=true", "wrap-with-directory=true&progress=true",
		"silent=true"} {
		body, pipe := io.Pipe()
		form := multipart.NewWriter(pipe)
		go func() {
			for i := range 50 {
				part, err := form.CreateFormFile("file", fmt.Sprint("file", i))
				if err == nil {
					_, err = part.Write(bytes.Repeat([]byte(fmt.Sprintln(query, i)), 10_000))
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
		answer, err := readAnswer(resp)
		if want := 50; err != nil || !strings.Contains(query, "silent") &&
			strings.Count(string(answer), `"Hash"`) < want {
			t.Errorf("add?%s of %d files: %d bytes of answer, %v", query, want, len(answer), err)
		}
		t.Logf("add?%s took %s", query, time.Since(began).Round(time.Millisecond))
	}
	// The stock client reads the answer while it sends.
	for _, api := range []string{b.API, c.Peers[0].API} {
		out := IPFS(t, "--api", Multiaddr(api), "add", "-r", "--progress", root()+"/peer")
		if !strings.Contains(out, "added") || !strings.Contains(out, "peer/peer.go") {
			t.Errorf("ipfs add through %s printed %s", api, out)
		}
	}
}

// A stalled upload ends after a while and releases the pin lock, for which garbage collections
// wait.
func TestStandingUploadLetsCollectionsPass(t *testing.T) {
	t.Parallel()
	if !faultMode() {
		t.Skip("waits for a minute; runs in make fault")
	}
	c := Start(t)
	b := c.Balance()
	done := make(chan error)
	var pipes []*io.PipeWriter
	for _, api := range []string{c.Peers[0].API, b.API, b.API, b.API} {
		body, pipe := io.Pipe()
		pipes = append(pipes, pipe)
		form := multipart.NewWriter(pipe)
		go func() {
			resp, err := (&http.Client{}).Post(api+"/api/v0/add", form.FormDataContentType(), body)
			if err == nil {
				_, err = readAnswer(resp)
			}
			done <- err
		}()
		part, err := form.CreateFormFile("file", "stands")
		if err == nil {
			_, err = part.Write(make([]byte, 1<<20))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	began := time.Now()
	for _, p := range c.Peers {
		if err := p.collect(); err != nil {
			t.Error(err)
		}
		if _, err := p.Add([]byte("after the collection on "+p.Name), ""); err != nil {
			t.Error(err)
		}
	}
	t.Logf("collections and adds on all peers took %s", time.Since(began).Round(time.Second))
	for _, pipe := range pipes {
		pipe.CloseWithError(errors.New("enough"))
		if err := <-done; err == nil {
			t.Error("a stalled upload succeeds")
		}
	}
}

// `pin add --progress` reports the fetched blocks, through the balancer too.
func testPinAddShowsProgress(t *testing.T, c *Cluster) {
	for i, p := range []*Peer{c.Peers[1], c.Balance()} {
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
