package itest

import (
	"context"
	"errors"
	"net"
	"os"
	"runtime"

	"golang.org/x/sys/unix"
)

// Namespace is the path of a network namespace. Its methods need root.
type Namespace string

// Dial connects to an IP address from inside the namespace.
func (ns Namespace) Dial(ctx context.Context, network, address string) (conn net.Conn, err error) {
	err = ns.enter(func() (err error) {
		conn, err = new(net.Dialer).DialContext(ctx, network, address)
		return err
	})
	return conn, err
}

// enter calls f inside the namespace. The thread must survive, because programs end with the thread
// that has started them.
func (ns Namespace) enter(f func() error) error {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	home, err := os.Open("/proc/thread-self/ns/net")
	if err != nil {
		return err
	}
	defer home.Close()
	inside, err := os.Open(string(ns))
	if err != nil {
		return err
	}
	defer inside.Close()
	if err := unix.Setns(int(inside.Fd()), unix.CLONE_NEWNET); err != nil {
		return err
	}
	return errors.Join(f(), unix.Setns(int(home.Fd()), unix.CLONE_NEWNET))
}
