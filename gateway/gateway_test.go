package gateway

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"testing"
	"time"

	"github.com/ipfs/boxo/files"
	"go.uber.org/goleak"

	"github.com/underlay/underlay/test/proxytest"
	"github.com/underlay/underlay/test/testkit"
)

func TestMissingNodeIsRefused(t *testing.T) {
	l := proxytest.Listen(t)
	g := New(l, complete(Options{}))
	if err := g.Open(Options{}); err == nil {
		t.Error("no node: no error")
	}
	if err := g.Close(); err != nil {
		t.Errorf("Close: %v", err)
	}
	if _, err := l.Accept(); !errors.Is(err, net.ErrClosed) {
		t.Errorf("the listener is still open: %v", err)
	}
}

// openDownload starts to download a file that is larger than any socket buffer, and reads one byte.
func openDownload(t *testing.T, url string) (io.ReadCloser, byte) {
	t.Helper()
	transport := &http.Transport{}
	t.Cleanup(transport.CloseIdleConnections)
	res, err := (&http.Client{Transport: transport}).Get(url)
	if err != nil {
		t.Fatalf("open download: %v", err)
	}
	t.Cleanup(func() { res.Body.Close() })
	var first [1]byte
	if _, err := io.ReadFull(res.Body, first[:]); err != nil {
		t.Fatalf("read first byte: %v", err)
	}
	return res.Body, first[0]
}

func TestCancelFinishesResponsesInProgress(t *testing.T) {
	t.Parallel()
	node := newNode(t, false, nil)
	want := testkit.Noise(0, 48<<20)
	root := add(t, node, files.NewBytesFile(want))
	g := start(t, Options{Node: node, ShutdownTimeout: time.Minute})
	body, first := openDownload(t, g.url+root.String())
	g.cancel()
	testkit.Await(t, "new connections are refused", func() bool { return refused(g.Addr()) })
	rest, err := io.ReadAll(body)
	if err != nil || !bytes.Equal(append([]byte{first}, rest...), want) {
		t.Errorf("download cut at %d of %d bytes: %v", len(rest)+1, len(want), err)
	}
	if err := g.ended(t); err != nil {
		t.Errorf("Serve: %v", err)
	}
}

func TestDrainIsBounded(t *testing.T) {
	node := newNode(t, false, nil)
	root := add(t, node, files.NewBytesFile(testkit.Noise(0, 48<<20)))
	g := start(t, Options{Node: node, ShutdownTimeout: 50 * time.Millisecond})
	body, _ := openDownload(t, g.url+root.String())
	g.cancel()
	if err := g.ended(t); err != nil {
		t.Errorf("Serve: %v", err)
	}
	if _, err := io.ReadAll(body); err == nil {
		t.Error("a download that outlives the drain must end with an error, not look complete")
	}
}

func TestConcurrentRequestsAreLimited(t *testing.T) {
	node := newNode(t, false, nil)
	root := add(t, node, files.NewBytesFile(testkit.Noise(0, 48<<20)))
	g := start(t, Options{Node: node, Limits: Limits{MaxConcurrentRequests: 1},
		ShutdownTimeout: 50 * time.Millisecond})
	testkit.Await(t, "a second request is refused while the first is sent", func() bool {
		// On a slow machine the second request may come so late that this one is preempted.
		openDownload(t, g.url+root.String())
		return ask(t, "HEAD", g.url+root.String()).StatusCode == 429
	})
	if got := ask(t, "GET", g.url+"/healthz"); got.StatusCode != 200 {
		t.Errorf("health must not count: status %d", got.StatusCode)
	}
}

func TestStopLeavesNothing(t *testing.T) {
	node := newNode(t, false, nil)
	root := add(t, node, files.NewBytesFile([]byte("short")))
	before := goleak.IgnoreCurrent()
	g := open(t, proxytest.Listen(t), Options{Node: node})
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error, 1)
	go func() { done <- g.Serve(ctx) }()
	if got := ask(t, "GET", "http://"+g.Addr().String()+root.String()); got.StatusCode != 200 {
		t.Errorf("status %d", got.StatusCode)
	}
	cancel()
	if err := <-done; err != nil {
		t.Errorf("Serve: %v", err)
	}
	for range 2 {
		if err := g.Close(); err != nil {
			t.Errorf("Close: %v", err)
		}
	}
	goleak.VerifyNone(t, before)
}

func TestCloseStopsServeAndFreesThePort(t *testing.T) {
	node := newNode(t, false, nil)
	g := start(t, Options{Node: node})
	if got := ask(t, "GET", g.url+"/"); got.StatusCode != 200 {
		t.Fatalf("status %d", got.StatusCode)
	}
	if err := g.Serve(t.Context()); err == nil {
		t.Error("second Serve: no error")
	}
	if err := g.Close(); err != nil {
		t.Errorf("Close: %v", err)
	}
	if err := g.ended(t); err != nil {
		t.Errorf("Serve: %v", err)
	}
	l, err := net.Listen("tcp", g.Addr().String())
	if err != nil {
		t.Fatalf("the port is still taken: %v", err)
	}
	l.Close()
}

func TestCloseBeforeServe(t *testing.T) {
	g := open(t, proxytest.Listen(t), Options{Node: newNode(t, false, nil)})
	if err := g.Close(); err != nil {
		t.Errorf("Close: %v", err)
	}
	if err := g.Serve(t.Context()); err != nil {
		t.Errorf("Serve after Close: %v", err)
	}
}
