package httpserver

import (
	"errors"

	"golang.org/x/sys/unix"
)

// Position and values of the flags in a TCP header.
const (
	tcpFlags = 13
	flagSYN  = 0x02
	flagACK  = 0x10
)

// ignoreNew makes the kernel drop the first packet of new connections. Handshakes in progress
// continue. Other clients retry after a second, and are refused then if the port is closed.
func ignoreNew(l backlogListener) error {
	filter := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_B | unix.BPF_ABS, K: tcpFlags},
		{Code: unix.BPF_ALU | unix.BPF_AND | unix.BPF_K, K: flagSYN | flagACK},
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: flagSYN, Jt: 0, Jf: 1},
		{Code: unix.BPF_RET | unix.BPF_K, K: 0},          // drop the packet
		{Code: unix.BPF_RET | unix.BPF_K, K: ^uint32(0)}, // accept the packet
	}
	return control(l, func(fd int) error {
		return unix.SetsockoptSockFprog(fd, unix.SOL_SOCKET, unix.SO_ATTACH_FILTER,
			&unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]})
	})
}

// hasBacklog reports whether a connection waits to be accepted.
func hasBacklog(l backlogListener) bool {
	n := 0
	err := control(l, func(fd int) (err error) {
		n, err = unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, 0)
		return err
	})
	return n > 0 || errors.Is(err, unix.EINTR) // a signal interrupted it: check again
}

// control calls f with the listener's descriptor.
func control(l backlogListener, f func(fd int) error) error {
	raw, err := l.SyscallConn()
	if err != nil {
		return err
	}
	var failure error
	err = raw.Control(func(fd uintptr) { failure = f(int(fd)) })
	return errors.Join(err, failure)
}
