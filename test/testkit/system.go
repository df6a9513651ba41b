package testkit

import (
	"errors"
	"net"
	"path/filepath"
	"runtime"
	"syscall"
	"testing"
)

// RealTempDir is t.TempDir without symbolic links in its path, for tests that expect the path in a
// program's output. On macOS the temporary directory is behind a link.
func RealTempDir(t testing.TB) string {
	t.Helper()
	dir, err := filepath.EvalSymlinks(t.TempDir())
	Must(t, err)
	return dir
}

// NeedLinux skips the test on other systems. reason names the missing feature.
func NeedLinux(t testing.TB, reason string) {
	t.Helper()
	if runtime.GOOS != "linux" {
		t.Skipf("needs Linux, for %s", reason)
	}
}

// NeedLoopback skips the test unless it can bind an IP address of loopback. Linux has all of
// 127.0.0.0/8, but macOS has only 127.0.0.1.
func NeedLoopback(t testing.TB, ip string) {
	t.Helper()
	l, err := net.ListenPacket("udp", net.JoinHostPort(ip, "0"))
	if errors.Is(err, syscall.EADDRNOTAVAIL) {
		t.Skipf("needs the address %s (macOS: sudo ifconfig lo0 alias %[1]s)", ip)
	}
	Must(t, err)
	Must(t, l.Close())
}
