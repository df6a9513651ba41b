package itest

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/underlay/underlay/test/testkit"
)

// needFiles raises this process's limit of open files, or skips the test.
func needFiles(t testing.TB) {
	t.Helper()
	const n = 15_000 // enough for the tests that run at the same time
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		t.Fatal(err)
	}
	if limit.Cur >= n {
		return
	}
	if limit.Cur = n; limit.Max < n {
		limit.Max = n
	}
	if err := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		t.Skipf("this test needs %d open files: %v", n, err)
	}
}

// attack is a load that must not harm the gateway or its other clients.
type attack struct {
	name string
	run  func(testing.TB)
}

func attacks() []attack {
	return []attack{
		{"slowloris", attackSlowloris},
		{"missing content", attackMissingContent},
		{"large directory", attackLargeDirectory},
		{"deep DAG", attackDeepDAG},
		{"cut connections", attackCutConnections},
		{"garbage", attackGarbage},
		{"flood", attackFlood},
	}
}

// Under each attack all requests of a good client succeed, and memory and goroutines are bounded.
func TestAttack(t *testing.T) {
	testkit.NeedLinux(t, "/proc and many addresses on loopback")
	t.Parallel()
	for _, a := range attacks() {
		t.Run(a.name, func(t *testing.T) {
			t.Parallel()
			a.run(t)
		})
	}
}

// BenchmarkAttack compares the latency of a good client during each attack with that before it.
func BenchmarkAttack(b *testing.B) {
	for _, a := range attacks() {
		b.Run(a.name, func(b *testing.B) {
			for range b.N {
				a.run(b)
			}
		})
	}
}

// 5,000 connections that never finish their requests do not affect other clients.
func attackSlowloris(t testing.TB) {
	const connections, addresses = 5000, 50
	needFiles(t)
	x := StartTarget(t)
	address := strings.TrimPrefix(x.Gateway, "http://")
	attackers := make([]*attacker, addresses)
	for n := range attackers {
		attackers[n] = newAttacker(n)
	}
	x.Withstand(200, func(ctx context.Context, ready func()) error {
		open := make([]net.Conn, connections)
		defer func() {
			for _, c := range open {
				if c != nil {
					c.Close()
				}
			}
		}()
		for first := true; ctx.Err() == nil; first = false {
			for i := range open {
				if open[i] != nil {
					_ = open[i].SetWriteDeadline(time.Now().Add(time.Second))
					if _, err := open[i].Write([]byte("x")); err == nil {
						continue
					}
					open[i].Close() // the peer has closed it
				}
				conn, err := attackers[i%addresses].dialer.DialContext(ctx, "tcp", address)
				if err == nil {
					_, err = conn.Write([]byte("GET / HTTP/1.1\r\nHost: slow\r\nX-Slow: "))
				}
				if open[i] = conn; err != nil && ctx.Err() == nil {
					return fmt.Errorf("connection %d: %w", i, err)
				}
			}
			if first {
				ready()
			}
			pause(ctx, time.Second)
		}
		return nil
	})
}

// The gateway limits the connections of one address.
func TestAttackConnectionsOfOneAddress(t *testing.T) {
	t.Parallel()
	a := newAttacker(1)
	testkit.NeedLoopback(t, a.dialer.LocalAddr.(*net.TCPAddr).IP.String())
	const share = 50
	x := StartTarget(t, "--gateway-client-connections", fmt.Sprint(share))
	address := strings.TrimPrefix(x.Gateway, "http://")
	var open []net.Conn
	defer func() {
		for _, c := range open {
			c.Close()
		}
	}()
	answered := 0
	for range 4 * share {
		conn, err := a.dialer.Dial("tcp", address)
		if err != nil {
			t.Fatal(err)
		}
		open = append(open, conn)
		_ = conn.SetDeadline(time.Now().Add(30 * time.Second))
		fmt.Fprintf(conn, "GET /healthz HTTP/1.1\r\nHost: here\r\n\r\n")
		if res, err := http.ReadResponse(bufio.NewReader(conn), nil); err == nil &&
			res.StatusCode == 200 {
			answered++
		}
	}
	if answered != share {
		t.Errorf("%d connections of one address are served, limit %d", answered, share)
	}
	x.request(20)
}

// Up to 10,000 concurrent requests for missing content end with 429, 503 or 504. Other content is
// served meanwhile.
func attackMissingContent(t testing.TB) {
	const requests = 10_000
	needFiles(t)
	x := StartTarget(t)
	x.Withstand(400, func(ctx context.Context, ready func()) error {
		var got statusCounts
		crowd(ctx, 100, 20, func(ctx context.Context, a *attacker, n int) {
			if n >= requests {
				<-ctx.Done() // all requests are sent
				return
			}
			status := a.fetch(ctx, x.Gateway+"/ipfs/"+missingCIDOf(fmt.Sprintf("missing %d", n)), 1<<10)
			if got.add(status) == requests/4 {
				ready()
			}
			if status == http.StatusTooManyRequests || status == http.StatusServiceUnavailable {
				pause(ctx, 100*time.Millisecond)
			}
		})
		t.Logf("answers to %d requests, by status: %v", got.n, got.seen)
		for status := range got.seen {
			switch status {
			case 0, 429, 503, 504: // 0: cancelled at the end of the test
			default:
				return fmt.Errorf("missing content: status %d, want 429, 503 or 504", status)
			}
		}
		return nil
	})
}

// The gateway lists only the beginning of a directory with a million entries, and serves every
// entry.
func attackLargeDirectory(t testing.TB) {
	// Each listing needs a processor second. All must end within the timeout, also on a busy machine.
	x := StartTarget(t, "--gateway-retrieval-timeout", "55s")
	addresses := testkit.Scaled(2, 4)
	entries := testkit.Scaled(100_000, 1_000_000)
	root := x.importSharded(entries)
	if page, err := x.Fetch("/ipfs/" + root + "/entry-77"); err != nil || string(page) != "leaf" {
		t.Fatalf("entry of a large directory: %q, %v, want leaf", page, err)
	}
	if page, err := x.Fetch("/ipfs/" + root + "/"); err != nil || len(page) > 8<<20 ||
		bytes.Count(page, []byte("entry-")) > 50_000 {
		t.Fatalf("listing of a large directory: %d bytes, %v, want at most 8 MiB and 50,000 entries",
			len(page), err)
	}
	x.Withstand(300, func(ctx context.Context, ready func()) error {
		var got statusCounts
		crowd(ctx, addresses, 2, func(ctx context.Context, a *attacker, n int) {
			if got.add(a.fetch(ctx, x.Gateway+"/ipfs/"+root+"/", 1<<30)) == 8 {
				ready()
			}
		})
		t.Logf("answers by status: %v", got.seen)
		for status := range got.seen {
			if status != 0 && status != http.StatusOK {
				return fmt.Errorf("listing of a large directory: status %d, want 200", status)
			}
		}
		return nil
	})
}

// Requests for a DAG with 10,000 levels cost no more than its blocks, in any format.
func attackDeepDAG(t testing.TB) {
	x := StartTarget(t)
	root := x.importChain(10_000)
	targets := []string{"?format=car", "?format=tar", "/", strings.Repeat("/a", 200) + "/",
		strings.Repeat("/a", 3000), "?format=car&dag-scope=entity"}
	x.Withstand(300, func(ctx context.Context, ready func()) error {
		var got statusCounts
		crowd(ctx, 2, 2, func(ctx context.Context, a *attacker, n int) {
			if got.add(a.fetch(ctx, x.Gateway+"/ipfs/"+root+targets[n%len(targets)],
				1<<30)) == 2*len(targets) {
				ready()
			}
		})
		t.Logf("answers by status: %v", got.seen)
		return nil
	})
}

// Clients that disconnect early or stop reading leave no memory or goroutines in use.
func attackCutConnections(t testing.TB) {
	x := StartTarget(t, "--gateway-max-read-pause", "2s")
	large := x.mustAdd(t, make([]byte, 32<<20), "")
	address := strings.TrimPrefix(x.Gateway, "http://")
	x.Withstand(400, func(ctx context.Context, ready func()) error {
		var cut, unread atomic.Int64
		crowd(ctx, 8, 8, func(ctx context.Context, a *attacker, n int) {
			conn, err := a.dialer.DialContext(ctx, "tcp", address)
			if err != nil {
				return
			}
			defer conn.Close()
			_ = conn.SetDeadline(time.Now().Add(30 * time.Second))
			fmt.Fprintf(conn, "GET /ipfs/%s HTTP/1.1\r\nHost: here\r\n\r\n", large)
			if _, err := bufio.NewReader(conn).ReadString('\n'); err != nil {
				return
			}
			if n%16 == 0 { // reads no more until the peer closes the connection
				a.awaitEnd(ctx, conn)
				unread.Add(1)
			}
			if cut.Add(1) == 100 {
				ready()
			}
		})
		t.Logf("%d connections cut, %d unread", cut.Load(), unread.Load())
		return nil
	})
}

// awaitEnd waits until the peer has reset the connection, and never reads from it.
func (a *attacker) awaitEnd(ctx context.Context, conn net.Conn) {
	tick := time.NewTicker(100 * time.Millisecond)
	defer tick.Stop()
	for {
		_, err := conn.Write([]byte("x"))
		if err != nil {
			return
		}
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}

// Invalid requests of every kind leave no memory in use.
func attackGarbage(t testing.TB) {
	x := StartTarget(t)
	kinds := []func(n int) string{
		func(n int) string {
			return fmt.Sprintf("GET /ipfs/garbage-%d HTTP/1.1\r\nHost: here\r\n\r\n", n)
		},
		func(n int) string {
			return fmt.Sprintf("GET / HTTP/1.1\r\nHost: garbage-%d.invalid\r\n\r\n", n)
		},
		func(n int) string { return fmt.Sprintf("M%d /ipfs/x HTTP/1.1\r\nHost: here\r\n\r\n", n) },
		func(n int) string {
			return fmt.Sprintf("GET /ipfs/bafkqaaa HTTP/1.1\r\nHost: here\r\nAccept: "+
				"application/vnd.ipld.x%d\r\n\r\n", n)
		},
		func(n int) string {
			return fmt.Sprintf("GET /ipfs/%s%d HTTP/1.1\r\nHost: here\r\n\r\n", strings.Repeat("a", 9000), n)
		},
		func(n int) string {
			return fmt.Sprintf("GET / HTTP/1.1\r\nHost: here\r\nX: %s%d\r\n\r\n",
				strings.Repeat("a", 30_000), n)
		},
		func(n int) string { return fmt.Sprintf("\x16\x03\x01%d", n) },
		func(n int) string {
			return fmt.Sprintf("GET / HTTP/1.1\r\nHost: here\r\nX-Forwarded-For: %d\r\n\r\n", n)
		},
	}
	address := strings.TrimPrefix(x.Gateway, "http://")
	x.Withstand(200, func(ctx context.Context, ready func()) error {
		var got statusCounts
		crowd(ctx, 50, 1, func(ctx context.Context, a *attacker, n int) {
			conn, err := a.dialer.DialContext(ctx, "tcp", address)
			if err != nil {
				return
			}
			defer conn.Close()
			_ = conn.SetDeadline(time.Now().Add(20 * time.Second))
			_, _ = conn.Write([]byte(kinds[n%len(kinds)](n)))
			_ = conn.(*net.TCPConn).CloseWrite()
			status := 0
			if res, err := http.ReadResponse(bufio.NewReader(conn), nil); err == nil {
				status = res.StatusCode
			}
			if got.add(status) == testkit.Scaled(2000, 20_000) {
				ready()
			}
			pause(ctx, 100*time.Millisecond)
		})
		t.Logf("answers by status: %v", got.seen)
		if got.seen[500] > 0 {
			return errors.New("an invalid request got status 500")
		}
		return nil
	})
}
