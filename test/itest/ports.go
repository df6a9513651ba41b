package itest

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"
)

// Test clusters use these ports, which are below the range of outgoing connections. A cluster gets
// portsOfCluster of them, enough for five peers.
const (
	firstPort      = 20000
	lastPort       = 32000
	portsOfCluster = 500
)

// FreePorts returns a base port for `underlay dev`, and reserves the ports of five peers until the
// test ends. Concurrent tests get others, in other processes too.
func FreePorts(t testing.TB) int {
	t.Helper()
	const blocks = (lastPort - firstPort) / portsOfCluster
	for i := range blocks {
		base := firstPort + (os.Getpid()+i)%blocks*portsOfCluster
		if reserve(t, base) && free(base) {
			return base
		}
	}
	t.Fatalf("all ports between %d and %d are in use", firstPort, lastPort)
	return 0
}

// reserve reports whether the test got the lock on the ports from base on. The lock ends with the
// process at the latest.
func reserve(t testing.TB, base int) bool {
	t.Helper()
	lock, err := os.OpenFile(filepath.Join(os.TempDir(), fmt.Sprintf("underlay-itest-ports-%d", base)),
		os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		lock.Close()
		return false
	}
	t.Cleanup(func() { lock.Close() })
	return true
}

func localAddr(port int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(port)) }
func localURL(port int) string  { return "http://" + localAddr(port) }

// free reports whether nobody listens on the ports from base on. Each peer has 100 of them, and
// uses those at the offsets of `underlay dev`.
func free(base int) bool {
	for port := base; port < base+portsOfCluster; port += 100 {
		for _, offset := range []int{1, 80, 94, 95, 96, 97, 98} {
			l, err := net.Listen("tcp", localAddr(port+offset))
			if err != nil {
				return false
			}
			l.Close()
		}
	}
	return true
}
