package itest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime/multipart"
	"net/http"
	"testing"
	"time"

	"github.com/underlay/underlay/test/testkit"
)

// slowAdd is an add whose client has not sent the end of the file yet.
type slowAdd struct {
	t      *testing.T
	part   io.Writer
	form   *multipart.Writer
	pipe   *io.PipeWriter
	result chan error
	cid    string // valid after answer has returned nil
}

// addRoutes are the routes for adding files.
var addRoutes = []string{"/api/v0/add?cid-version=1", "/add?cid-version=1"}

// beginAdd starts an add, and sends content as the beginning of the file.
func (p *Peer) beginAdd(t *testing.T, route string, content []byte) *slowAdd {
	t.Helper()
	body, pipe := io.Pipe()
	a := &slowAdd{t: t, pipe: pipe, form: multipart.NewWriter(pipe), result: make(chan error, 1)}
	ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
	t.Cleanup(cancel)
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, p.API+route, body)
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Content-Type", a.form.FormDataContentType())
	go func() {
		resp, err := newClient().Do(req)
		var added struct{ Hash, CID string }
		if err == nil {
			var answer []byte
			if answer, err = ReadResponse(resp); err == nil {
				err = json.Unmarshal(answer, &added)
			}
		}
		a.cid = added.Hash + added.CID              // one of them is empty
		pipe.CloseWithError(errors.New("answered")) // unblocks the writer
		a.result <- err
	}()
	if a.part, err = a.form.CreateFormFile("file", "large"); err == nil {
		_, err = a.part.Write(content)
	}
	if err != nil {
		t.Fatal(err)
	}
	return a
}

// end sends the end of the file, and returns its CID.
func (a *slowAdd) end(content []byte) string {
	a.t.Helper()
	_, err := a.part.Write(content)
	if err == nil {
		err = a.form.Close()
	}
	if err == nil {
		err = a.pipe.Close()
	}
	if err == nil {
		err = <-a.result
	}
	if err != nil {
		a.t.Fatal(err)
	}
	return a.cid
}

// cancel disconnects in the middle of the file.
func (a *slowAdd) cancel() {
	a.t.Helper()
	a.pipe.CloseWithError(errCancelled)
	if err := <-a.result; !errors.Is(err, errCancelled) {
		a.t.Errorf("upload after the client has disconnected: %v, want %v", err, errCancelled)
	}
}

var errCancelled = errors.New("the client disconnects")

// stores returns nil if the peer's own node stores at least so many bytes.
func (p *Peer) stores(bytes int) error {
	n, err := p.repoSize()
	if err == nil && n < bytes {
		err = fmt.Errorf("%s stores %d bytes, want %d", p.Name, n, bytes)
	}
	return err
}

const slowSize = 64 << 20

// startWithStorageMax starts peers whose storage.max is a size. By default it is a share of the
// machine's disk, and on a nearly full one they would fetch nothing before it is pinned.
func startWithStorageMax(t *testing.T, settings string) *Cluster {
	t.Helper()
	return Start(t, "--config", settingsFile(t, "storage: {max: 1GiB}\n"+settings))
}

// awaitHelper waits until another peer than the first has fetched most blocks of an add. It returns
// that peer and the remaining one.
func (c *Cluster) awaitHelper(t *testing.T) (helper, other *Peer) {
	t.Helper()
	Eventually(t, time.Minute, func() error {
		for i, p := range c.Peers[1:] {
			if p.stores(slowSize*3/4) == nil {
				helper, other = p, c.Peers[2-i]
				return nil
			}
		}
		return errors.New("no other peer has fetched most blocks of the add")
	})
	return helper, other
}

// While a large add is still running, the peers for which the response waits fetch most of its
// blocks.
func TestPeersFetchDuringAnAdd(t *testing.T) {
	t.Parallel()
	c := startWithStorageMax(t, "cluster: {ack_replicas: 3}\n")
	for i, route := range addRoutes {
		c.expectFetchDuringAdd(t, route, i+1)
	}
}

// expectFetchDuringAdd adds the n-th large file, and checks that the other peers fetch it
// meanwhile.
func (c *Cluster) expectFetchDuringAdd(t *testing.T, route string, n int) {
	t.Helper()
	content := testkit.Noise(uint64(n), slowSize)
	add := c.Peers[0].beginAdd(t, route, content[:slowSize-1])
	for _, p := range c.Peers[1:] {
		Eventually(t, time.Minute, func() error { return p.stores((n-1)*slowSize + slowSize*3/4) })
	}
	cid := add.end(content[slowSize-1:])
	c.Acked(cid)
	Eventually(t, time.Minute, func() error { return c.Peers[1].PinnedOn(cid, len(c.Peers)) })
	for _, p := range c.Peers {
		if err := p.hasDAG(cid); err != nil {
			t.Error(err)
		}
		p.expectNoBitswap(t)
	}
}

// A cancelled add leaves no pin, and a garbage collection removes its blocks on every peer.
func TestCancelledAddLeavesNoPin(t *testing.T) {
	t.Parallel()
	c := startWithStorageMax(t, "")
	start := c.startBlocks()
	add := c.Peers[0].beginAdd(t, addRoutes[0], testkit.Noise(2, slowSize))
	c.awaitHelper(t)
	add.cancel()
	for _, p := range c.Peers {
		if pins, err := p.Allocations(); err != nil || len(pins) > 0 {
			t.Errorf("pins on %s after a cancelled add: %v, %v, want none", p.Name, pins, err)
		}
	}
	Eventually(t, time.Minute, func() error { return c.checkCollected(start) })
}

// Only the future holders of a pin fetch its blocks during the add.
func TestOnlyHoldersFetchDuringAnAdd(t *testing.T) {
	t.Parallel()
	c := startWithStorageMax(t, "cluster: {replication_min: 2, replication_max: 2}\n")
	content := testkit.Noise(3, slowSize)
	add := c.Peers[0].beginAdd(t, addRoutes[0], content[:slowSize-1])
	helper, other := c.awaitHelper(t)
	cid := add.end(content[slowSize-1:])
	if err := helper.hasDAG(cid); err != nil {
		t.Error(err)
	}
	if err := other.stores(slowSize / 4); err == nil {
		t.Errorf("%s has fetched blocks of a pin that it does not hold", other.Name)
	}
}
