package config

import (
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"strings"

	"github.com/underlay/underlay/internal/discover"
)

// listener is a validated listen address.
type listener struct {
	path, host string
	port       uint16
}

// Listener is the address in a setting on which the peer listens.
type Listener struct{ Setting, Addr string }

// Listeners returns the listeners that are not turned off, without those of the IPFS node.
func (c Config) Listeners() (all []Listener) {
	for _, l := range []struct {
		path, addr string
		optional   bool
	}{
		{"gateway.listen", c.Gateway.Listen, false},
		{"gateway.tls_listen", c.Gateway.TLSListen, true},
		{"api.listen", c.API.Listen, false},
		{"api.rest_listen", c.API.RESTListen, true},
		{"psa.listen", c.PSA.Listen, true},
		{"s3.listen", c.S3.Listen, true},
		{"cluster.listen", c.Cluster.Listen, false},
	} {
		if l.addr != "" || !l.optional {
			all = append(all, Listener{l.path, l.addr})
		}
	}
	return all
}

func (c Config) checkListeners(fs *faults) {
	var seen []listener
	for _, l := range c.Listeners() {
		host, port, problem := splitHostPort(l.Addr)
		if problem != "" {
			fs.add(l.Setting, "%s", problem)
			continue
		}
		for _, other := range seen {
			if port != 0 && port == other.port && (covers(host, other.host) || covers(other.host, host)) {
				fs.add(l.Setting, "uses port %d, as %s does", port, other.path)
			}
		}
		seen = append(seen, listener{l.Setting, host, port})
	}
}

// ExposedListeners returns the setting names of the private listeners that other hosts can reach.
func (c Config) ExposedListeners() (settings []string) {
	for _, l := range []struct{ setting, addr string }{
		{"api.listen", c.API.Listen}, {"api.rest_listen", c.API.RESTListen}, {"psa.listen", c.PSA.Listen},
	} {
		if l.addr == "" {
			continue
		}
		if host, _, problem := splitHostPort(l.addr); problem != "" || !isLoopback(host) {
			settings = append(settings, l.setting)
		}
	}
	return settings
}

// checkPeers checks the peer discovery sources.
func checkPeers(fs *faults, path string, places []string) {
	checkRemotes(fs, path, places)
	for i, place := range places {
		if err := discover.Check(place); err != nil {
			fs.add(fmt.Sprintf("%s[%d]", path, i), "%v", err)
		}
	}
}

// checkRemotes checks addresses that peers dial.
func checkRemotes(fs *faults, path string, addrs []string) {
	seen := make(map[string]bool)
	for i, addr := range addrs {
		if discover.KindOf(addr) != "" { // checkPeers checks it
			continue
		}
		at := fmt.Sprintf("%s[%d]", path, i)
		host, port, problem := splitHostPort(addr)
		switch {
		case problem != "":
			fs.add(at, "%s", problem)
		case host == "" || isWildcard(host):
			fs.add(at, "must name a host that others can reach")
		case port == 0:
			fs.add(at, "must have a port from 1 to 65535")
		case seen[addr]:
			fs.add(at, "is in the list twice")
		}
		seen[addr] = true
	}
}

// splitHostPort parses host:port. An empty host means every address of this machine.
func splitHostPort(addr string) (host string, port uint16, problem string) {
	host, text, err := net.SplitHostPort(addr)
	if err != nil {
		return "", 0, "must be host:port, for example 127.0.0.1:9095 or [::1]:9095"
	}
	n, err := strconv.ParseUint(text, 10, 16)
	if err != nil {
		return "", 0, "must have a port from 0 to 65535"
	}
	if _, err := netip.ParseAddr(host); err != nil && host != "" && !isHostName(host) {
		return "", 0, "has a host that is neither a name nor an address"
	}
	return host, uint16(n), ""
}

// isHostName reports whether host has only the characters of a host name. A name of digits and dots
// alone is a mistyped address.
func isHostName(host string) bool {
	letters := false
	for _, r := range host {
		switch {
		case r >= 'a' && r <= 'z', r >= 'A' && r <= 'Z':
			letters = true
		case r >= '0' && r <= '9', r == '.', r == '-', r == '_':
		default:
			return false
		}
	}
	return letters && len(host) <= 253
}

func isWildcard(host string) bool {
	addr, err := netip.ParseAddr(host)
	return err == nil && addr.IsUnspecified()
}

func isLoopback(host string) bool {
	addr, err := netip.ParseAddr(host)
	return host == "localhost" || err == nil && addr.Unmap().IsLoopback()
}

// covers reports whether a listener on host a accepts connections for host b. The empty host and ::
// cover both families.
func covers(a, b string) bool {
	first, err := netip.ParseAddr(a)
	second, err2 := netip.ParseAddr(b)
	switch {
	case a == "", a == b:
		return true
	case a == "localhost":
		return err2 == nil && second.IsLoopback()
	case err != nil:
		return false
	case err2 == nil && first == second:
		return true
	case !first.IsUnspecified():
		return false
	}
	// A name could be an address of either family.
	return first.Is6() || err2 != nil || second.Is4()
}

// Prefixes parses an already validated list of addresses and prefixes.
func Prefixes(list []string) []netip.Prefix {
	found := make([]netip.Prefix, 0, len(list))
	for _, text := range list {
		if p, err := parsePrefix(text); err == nil {
			found = append(found, p)
		}
	}
	return found
}

// parsePrefix parses a prefix, or an address as a single-address prefix.
func parsePrefix(text string) (netip.Prefix, error) {
	if strings.Contains(text, "/") {
		return netip.ParsePrefix(text)
	}
	addr, err := netip.ParseAddr(text)
	if err != nil {
		return netip.Prefix{}, err
	}
	return addr.Unmap().Prefix(addr.Unmap().BitLen())
}
