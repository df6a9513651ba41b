package itest

import (
	"fmt"
	"net"
	"strconv"
	"testing"
	"time"
)

// Test clusters use these ports, which are below the range of outgoing connections. Each peer gets
// portsOfPeer of them.
const (
	firstPort   = 20000
	lastPort    = 32000
	portsOfPeer = 100
)

// FreePorts returns a base port for `underlay dev`, and reserves the ports of five peers until the
// test ends. Concurrent tests get others, in other processes too.
func FreePorts(t testing.TB) int { t.Helper(); return portsFor(t, 5) }

// portsFor reserves the ports of some peers. If all are in use, it waits for other tests to end.
func portsFor(t testing.TB, peers int) (base int) {
	t.Helper()
	size := peers * portsOfPeer
	blocks := (lastPort - firstPort) / size
	Eventually(t, 5*time.Minute, func() error {
		for i := range blocks {
			if base = firstPort + i*size; reservePorts(t, base, peers) {
				return nil
			}
		}
		return fmt.Errorf("all ports between %d and %d are in use", firstPort, lastPort)
	})
	return base
}

// reservePorts reports whether the test got the ports of some peers. As in testkit.FreePort, an
// unused UDP port is the lock, because processes may have different temporary directories.
func reservePorts(t testing.TB, base, peers int) bool {
	t.Helper()
	var locks []net.PacketConn
	release := func() {
		for _, lock := range locks {
			lock.Close()
		}
	}
	for port := base; port < base+peers*portsOfPeer; port += portsOfPeer {
		lock, err := net.ListenPacket("udp", localAddr(port))
		if err == nil {
			locks = append(locks, lock)
		}
		if err != nil || !arePortsFree(port) {
			release()
			return false
		}
	}
	t.Cleanup(release)
	return true
}

// freeAddress reserves an address on loopback until the test ends.
func freeAddress(t testing.TB) string { t.Helper(); return localAddr(portsFor(t, 1) + 80) }

func localAddr(port int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(port)) }
func localURL(port int) string  { return "http://" + localAddr(port) }

// arePortsFree reports whether nobody listens on the ports of a peer, at the offsets of `underlay
// dev`.
func arePortsFree(base int) bool {
	for _, offset := range []int{1, 80, 94, 95, 96, 97, 98} {
		l, err := net.Listen("tcp", localAddr(base+offset))
		if err != nil {
			return false
		}
		l.Close()
	}
	return true
}
