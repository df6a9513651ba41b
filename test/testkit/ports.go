package testkit

import (
	"math/rand/v2"
	"net"
	"strconv"
	"testing"
)

// FreePort chooses among these ports. The kernel never assigns them by itself, and the clusters of
// package itest have higher ones.
const (
	firstPort = 10000
	lastPort  = 18999
)

// FreePort reserves a TCP port of loopback until the test ends, for a server that starts later or
// restarts. A port from listening on ":0" would not do: once closed, any other process may get it.
func FreePort(t testing.TB) int {
	t.Helper()
	for range 1000 {
		port := firstPort + rand.N(lastPort-firstPort+1)
		// The UDP port of the same number is the lock against other tests, in any process.
		lock, err := net.ListenPacket("udp", loopback(port))
		if err != nil {
			continue
		}
		if l, err := net.Listen("tcp", loopback(port)); err == nil && l.Close() == nil {
			t.Cleanup(func() { lock.Close() })
			return port
		}
		lock.Close()
	}
	t.Fatalf("found no free port between %d and %d", firstPort, lastPort)
	return 0
}

// FreeAddr returns the address of a [FreePort].
func FreeAddr(t testing.TB) string {
	t.Helper()
	return loopback(FreePort(t))
}

func loopback(port int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(port)) }
