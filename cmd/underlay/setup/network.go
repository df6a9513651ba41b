package setup

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/underlay/underlay/config"
	"github.com/underlay/underlay/internal/discover"
)

// This file finds out about this machine's addresses and ports, and about the other hosts.

// probeTimeout bounds a lookup of a name, and an attempt to connect.
const probeTimeout = 2 * time.Second

func portOf(addr string) string {
	_, port, _ := net.SplitHostPort(addr) // the settings' checks report a malformed address
	return port
}

func hostOf(addr string) string {
	host, _, _ := net.SplitHostPort(addr)
	return host
}

// withPort returns an entry for cluster.peers. It adds the port to a host that has none.
func withPort(host, port string) string {
	if _, _, err := net.SplitHostPort(host); err == nil || discover.KindOf(host) != "" {
		return host
	}
	return net.JoinHostPort(strings.Trim(host, "[]"), port)
}

// union returns a list with the entries of another one that it lacks.
func union(list []string, more ...string) []string {
	list = slices.Clone(list)
	for _, entry := range more {
		if !slices.Contains(list, entry) {
			list = append(list, entry)
		}
	}
	return list
}

// isOwn reports whether an entry of cluster.peers leads to the peer with these settings.
func isOwn(ctx context.Context, c config.Cluster, entry string) bool {
	if slices.Contains(c.Announce, entry) {
		return true
	}
	if portOf(entry) != portOf(c.Listen) {
		return false
	}
	if listen, err := netip.ParseAddr(hostOf(c.Listen)); err == nil && listen.IsLoopback() {
		return hostOf(entry) == listen.String() || hostOf(entry) == "localhost"
	}
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	ips, _ := net.DefaultResolver.LookupIP(ctx, "ip", hostOf(entry)) // an unknown name leads nowhere
	if slices.ContainsFunc(ips, net.IP.IsLoopback) {                 // Debian gives the host's name 127.0.1.1
		return true
	}
	local, _ := net.InterfaceAddrs()
	return slices.ContainsFunc(local, func(a net.Addr) bool {
		prefix, ok := a.(*net.IPNet)
		return ok && slices.ContainsFunc(ips, prefix.IP.Equal)
	})
}

// ownEntry returns this peer's entry of cluster.peers, or "".
func ownEntry(ctx context.Context, c config.Cluster) string {
	for _, entry := range c.Peers {
		if isOwn(ctx, c, entry) {
			return entry
		}
	}
	return ""
}

// otherHosts returns the other hosts of cluster.peers, split by whether their port is open.
func otherHosts(ctx context.Context, c config.Cluster) (open, closed []string) {
	for _, entry := range c.Peers {
		if discover.KindOf(entry) != "" || isOwn(ctx, c, entry) {
			continue
		}
		conn, err := (&net.Dialer{Timeout: probeTimeout}).DialContext(ctx, "tcp", entry)
		if err != nil {
			closed = append(closed, entry)
			continue
		}
		_ = conn.Close()
		open = append(open, entry)
	}
	return open, closed
}

// sourceFor returns the address from which this machine reaches host:port. It sends nothing there.
func sourceFor(ctx context.Context, addr string) (string, error) {
	conn, err := (&net.Dialer{Timeout: probeTimeout}).DialContext(ctx, "udp", addr)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	return hostOf(conn.LocalAddr().String()), nil
}

// ownHost returns the best guess at this machine's address for its users.
func ownHost(ctx context.Context, c config.Config) string {
	if entry := ownEntry(ctx, c.Cluster); entry != "" {
		return hostOf(entry)
	}
	if len(c.Cluster.Announce) > 0 {
		return hostOf(c.Cluster.Announce[0])
	}
	// An address that is reserved for documents selects the default route.
	if source, err := sourceFor(ctx, "192.0.2.1:9"); err == nil {
		return source
	}
	local, _ := net.InterfaceAddrs()
	for _, a := range local {
		if prefix, ok := a.(*net.IPNet); ok && prefix.IP.IsGlobalUnicast() {
			return prefix.IP.String()
		}
	}
	return "127.0.0.1"
}

// hasLowPort reports whether the peer needs the right to listen below port 1024.
func hasLowPort(c config.Config) bool {
	return slices.ContainsFunc(c.Listeners(), func(l config.Listener) bool {
		port, _ := strconv.Atoi(portOf(l.Addr))
		return port > 0 && port < 1024
	})
}

// checkPorts refuses the listeners whose port another program has, or whose address is not local.
func (p *plan) checkPorts() {
	listeners := p.now.Listeners()
	if _, chosen := p.now.IPFS["Addresses"]; !chosen && !p.isSetUp() {
		listeners = append(listeners, config.Listener{Setting: "ipfs.Addresses.Swarm", Addr: ":4001"})
	}
	for _, l := range listeners {
		own := func(old config.Listener) bool { return portOf(old.Addr) == portOf(l.Addr) }
		if p.isSetUp() && slices.ContainsFunc(p.conf.Listeners(), own) { // the peer may be running
			continue
		}
		switch listener, err := net.Listen("tcp", l.Addr); {
		case err == nil:
			_ = listener.Close()
		case errors.Is(err, syscall.EADDRINUSE):
			p.conflict("%s: another program listens on port %s; stop it, or set another address",
				l.Setting, portOf(l.Addr))
		case errors.Is(err, syscall.EADDRNOTAVAIL):
			p.conflict("%s: %s is not an address of this host", l.Setting, hostOf(l.Addr))
		}
	}
}
