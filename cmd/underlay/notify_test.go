package main

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/underlay/underlay/test/testkit"
)

// manager returns the socket of a service manager.
func manager(t *testing.T) *net.UnixConn {
	t.Helper()
	// t.TempDir may exceed the limit for the path of a socket, about 100 bytes.
	t.Chdir(t.TempDir())
	const path = "notify"
	conn, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: path, Net: "unixgram"})
	testkit.Must(t, err)
	t.Cleanup(func() { conn.Close() })
	t.Setenv("NOTIFY_SOCKET", path)
	return conn
}

// expectMessage waits for a message that contains want.
func expectMessage(t *testing.T, conn *net.UnixConn, want string) {
	t.Helper()
	var others []string
	buf := make([]byte, 4096)
	testkit.Must(t, conn.SetReadDeadline(time.Now().Add(20*time.Second)))
	for {
		n, err := conn.Read(buf)
		if err != nil {
			t.Fatalf("no %q; got %q: %v", want, others, err)
		}
		if got := string(buf[:n]); strings.Contains(got, want) {
			return
		}
		others = append(others, string(buf[:n]))
	}
}

// The notifier reports readiness, status and stop. It does not feed the watchdog while the gateway
// hangs.
func TestNotifier(t *testing.T) {
	conn := manager(t)
	var stuck, member atomic.Bool
	release := make(chan struct{})
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if stuck.Load() {
			<-release
		}
	}))
	defer server.Close()
	defer close(release)
	ready := func() error {
		if member.Load() {
			return nil
		}
		return errors.New("waiting for 3 peers, have 2")
	}
	n := newNotifier(server.Listener.Addr(), ready, slog.New(slog.DiscardHandler))
	n.interval, n.client.Timeout = 10*time.Millisecond, 200*time.Millisecond
	ending, end := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() { ended <- n.Serve(t.Context(), ending) }()

	expectMessage(t, conn, "READY=1")
	expectMessage(t, conn, "STATUS=serving only the gateway: waiting for 3 peers, have 2")
	member.Store(true)
	expectMessage(t, conn, "STATUS=serving")
	expectMessage(t, conn, "WATCHDOG=1")
	stuck.Store(true)
	expectMessage(t, conn, "STATUS=not answering")

	buf := make([]byte, 4096)
	testkit.Must(t, conn.SetReadDeadline(time.Now().Add(500*time.Millisecond)))
	for {
		got, err := conn.Read(buf)
		if err != nil {
			break
		}
		if strings.Contains(string(buf[:got]), "WATCHDOG") {
			t.Fatal("the watchdog was fed while the gateway hangs")
		}
	}
	end()
	expectMessage(t, conn, "STOPPING=1")
	if err := <-ended; err != nil {
		t.Error(err)
	}
}

// The watchdog is fed three times within its timeout.
func TestWatchdogInterval(t *testing.T) {
	t.Setenv("WATCHDOG_USEC", "3000000")
	addr := &net.TCPAddr{IP: net.IPv4zero, Port: 8080}
	n := newNotifier(addr, nil, nil)
	if n.interval != time.Second || n.healthURL != "http://127.0.0.1:8080/healthz" {
		t.Errorf("asks %s every %s", n.healthURL, n.interval)
	}
}

func TestWithoutServiceManager(t *testing.T) {
	server := httptest.NewServer(http.NotFoundHandler())
	defer server.Close()
	n := newNotifier(server.Listener.Addr(), func() error { return nil },
		slog.New(slog.DiscardHandler))
	if err := n.Serve(t.Context(), t.Context()); err != nil {
		t.Error(err)
	}
}

// A real peer reports that it is ready, even without the other peers.
func TestPeerNotifiesServiceManager(t *testing.T) {
	conn := manager(t)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	ended := make(chan error, 1)
	conf := threeConfigs(t)[0]
	go func() {
		ended <- serve(ctx, conf, slog.New(slog.DiscardHandler), environment{fatal: failAt(t)})
	}()
	expectMessage(t, conn, "READY=1")
	expectMessage(t, conn, "waiting for 3 peers, have 1")
	cancel()
	expectMessage(t, conn, "STOPPING=1")
	if err := <-ended; err != nil {
		t.Error(err)
	}
}
