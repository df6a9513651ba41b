package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"

	"github.com/ipfs-shipyard/nopfs"
	"github.com/libp2p/go-libp2p/core/pnet"

	"github.com/underlay/underlay/config"
	"github.com/underlay/underlay/internal/disk"
	"github.com/underlay/underlay/peer/datadir"
)

// This file checks for machine set-ups that would make a peer fail without a clear error.

func swarmKeyFile(c config.Config) string { return datadir.Paths(c.DataDir).SwarmKey() }

// checkKuboVariables warns of the variables that only kubo's container image applies. It refuses a
// first start that would join the public network in spite of a swarm key in such a variable.
func (e environment) checkKuboVariables(c config.Config) error {
	isSet := func(name string) bool {
		value, _ := e.lookup(name)
		return value != ""
	}
	if isSet("IPFS_PROFILE") {
		e.warn("IPFS_PROFILE has no effect; docs/operate/from-kubo-container.md says what to use " +
			"in its place")
	}
	const steps = `follow the steps under "A private IPFS network" in docs/operate/networks.md, or ` +
		"remove the variable"
	for _, name := range []string{"IPFS_SWARM_KEY", "IPFS_SWARM_KEY_FILE"} {
		switch {
		case !isSet(name):
		case !c.PublicNetwork || exists(swarmKeyFile(c)):
			e.warn(fmt.Sprintf("%s has no effect, because the node reads a key only from %s; %s", name,
				swarmKeyFile(c), steps))
		case datadir.HasPeer(c.DataDir):
			e.warn(fmt.Sprintf("%s has no effect, so this peer is in the public IPFS network; %s", name,
				steps))
		default:
			return fmt.Errorf("%s has no effect, so this peer would join the public IPFS network; %s",
				name, steps)
		}
	}
	return nil
}

// checkSwarmKey checks the key of a private IPFS network. It enforces LIBP2P_FORCE_PNET in place of
// libp2p, which would also refuse the members' network: the cluster secret protects that one in a
// way that libp2p does not see.
func checkSwarmKey(c config.Config) error {
	file := swarmKeyFile(c)
	key, err := os.ReadFile(file)
	forced := pnet.ForcePrivateNetwork
	switch {
	case err != nil && forced:
		return fmt.Errorf("%s=1 requires a swarm key: %w; put the key there, or remove the variable",
			pnet.EnvKey, err)
	case errors.Is(err, fs.ErrNotExist), disk.Unreachable(file):
		return nil
	case err != nil:
		return fmt.Errorf("read the swarm key: %w", err)
	}
	if _, err := pnet.DecodeV1PSK(bytes.NewReader(key)); err != nil { // it may quote the key
		return fmt.Errorf("%s is not a swarm key; it needs three lines: /key/swarm/psk/1.0.0/, "+
			"/base16/, and 64 hexadecimal digits", file)
	}
	if c.PublicNetwork && forced {
		return fmt.Errorf("%s=1: the node has a swarm.key, but would ask public HTTP routers for "+
			"content; set public_network to false", pnet.EnvKey)
	}
	if forced {
		pnet.ForcePrivateNetwork = false
	}
	return nil
}

// checkKuboDenylists lets the node start with the home directory of another user, as under sudo or
// in a container. Lists that are known to exist must be readable.
func checkKuboDenylists(logger *slog.Logger) error {
	if os.Getenv("IPFS_CONTENT_BLOCKING_DISABLE") != "" {
		return nil
	}
	if dir := userDenylistDir(os.LookupEnv); dir != "" && disk.Unreachable(filepath.Dir(dir)) {
		logger.Warn("ignoring any denylists in the home directory, which this user cannot read; "+
			"correct HOME or XDG_CONFIG_HOME to use them", "directory", dir)
		if err := os.Setenv("XDG_CONFIG_HOME", "/nonexistent"); err != nil { // kubo has no option
			return fmt.Errorf("set XDG_CONFIG_HOME: %w", err)
		}
	}
	if _, err := nopfs.GetDenylistFiles(); err != nil {
		return fmt.Errorf("list kubo's denylists: %w; let this user read them, or remove them", err)
	}
	return nil
}

// userDenylistDir returns kubo's directory for the user's denylists, or "" without a home.
func userDenylistDir(lookup func(string) (string, bool)) string {
	if home, _ := lookup("XDG_CONFIG_HOME"); home != "" {
		return filepath.Join(home, "ipfs", "denylists")
	}
	if home, _ := lookup("HOME"); home != "" {
		return filepath.Join(home, ".config", "ipfs", "denylists")
	}
	return ""
}

// loopbackAdvice returns the remedy if this peer's address is on loopback, probably by mistake, and
// otherwise "". That is no error, because peers on one machine and behind tunnels work this way.
func loopbackAdvice(ctx context.Context, c config.Cluster) string {
	if namesLoopback(c.Listen) {
		return ""
	}
	host, port, _ := net.SplitHostPort(c.Listen) // validated when loaded
	// The listener reports a name that does not resolve, and prefers IPv4.
	ips, _ := net.DefaultResolver.LookupIP(ctx, "ip", host)
	first := max(0, slices.IndexFunc(ips, func(ip net.IP) bool { return ip.To4() != nil }))
	if len(ips) > 0 && ips[first].IsLoopback() {
		return fmt.Sprintf("cluster.listen: %s resolves to the loopback address %s, which other "+
			"machines cannot reach; set it to :%s, or correct /etc/hosts", host, ips[first], port)
	}
	// Other peers resolve announced names themselves, so their addresses here do not matter.
	if len(c.Announce) > 0 &&
		!slices.ContainsFunc(c.Announce, func(addr string) bool { return !namesLoopback(addr) }) {
		return "cluster.announce has only loopback addresses; set one that other machines can reach"
	}
	return ""
}

// namesLoopback reports whether host:port is on loopback on every machine.
func namesLoopback(addr string) bool {
	host, _, _ := net.SplitHostPort(addr)
	ip, _ := netip.ParseAddr(host) // the zero value for a name
	return host == "localhost" || ip.IsLoopback()
}
