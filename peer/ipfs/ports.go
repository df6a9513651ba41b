package ipfs

import (
	"errors"
	"io"
	"log/slog"
	"net"
	"syscall"

	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
)

// warnOfTakenPorts warns if another program listens on a swarm address. It must run before the node
// listens. libp2p sets SO_REUSEPORT, so two nodes share a TCP port without an error, and each gets
// connections that are meant for the other.
func warnOfTakenPorts(logger *slog.Logger, swarm []string) {
	var taken []string
	for _, address := range swarm {
		if isPortTaken(address) {
			taken = append(taken, address)
		}
	}
	if len(taken) > 0 {
		logger.Warn("another program listens on the swarm port, so connections to both can fail; "+
			"stop that program (often kubo), or choose another port in ipfs.Addresses.Swarm",
			"addresses", taken)
	}
}

// isPortTaken briefly binds the port of a multiaddr without SO_REUSEPORT. It ignores all errors but
// EADDRINUSE, because the node reports those itself.
func isPortTaken(address string) bool {
	parsed, err := ma.NewMultiaddr(address)
	if err != nil {
		return false
	}
	network, hostPort, err := manet.DialArgs(parsed)
	if err != nil {
		return false
	}
	var socket io.Closer
	switch network {
	case "tcp4", "tcp6":
		socket, err = net.Listen(network, hostPort)
	case "udp4", "udp6":
		socket, err = net.ListenPacket(network, hostPort)
	default:
		return false
	}
	if err != nil {
		return errors.Is(err, syscall.EADDRINUSE)
	}
	_ = socket.Close() // nothing was written
	return false
}
