package cli

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"strings"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/api"
)

const (
	// linkTimeout limits the lookup of the gateway's address after an add.
	linkTimeout = 2 * time.Second
	// dialTimeout limits the test of whether a port is open on this machine.
	dialTimeout = 100 * time.Millisecond
)

// ShowLink prints a link to added content on standard error.
func (s *Session) ShowLink(ctx context.Context, root clusterapi.AddedOutput, dir bool) {
	if !s.HumanOutput() {
		return
	}
	gateway := s.gatewayURL(ctx)
	if gateway == "" {
		return
	}
	link := gateway + "/ipfs/" + root.Cid.String()
	switch {
	case dir:
		link += "/"
	case root.Name != "" && root.Name != root.Cid.String():
		// The file name lets the gateway choose the content type.
		link += "?filename=" + url.QueryEscape(root.Name)
	}
	s.Progress.Hide()
	fmt.Fprintf(s.Stderr, "\nOpen it: %s\n", link)
}

// gatewayURL returns the URL of the peer's gateway for links, or "" if it is unknown.
func (s *Session) gatewayURL(ctx context.Context) string {
	if s.gateway != "" {
		return s.linkTo(s.gateway)
	}
	ctx, cancel := context.WithTimeout(ctx, linkTimeout)
	defer cancel()
	// If the request fails, its result lists no peers, and the gateway's URL stays unknown.
	seen, _ := s.API.Overview(ctx)
	queried, _ := seen.Peer(seen.Asked)
	return s.linkTo(queried.Gateway)
}

// gatewayOf returns the URL of the gateway for links to a name.
func (s *Session) gatewayOf(n api.Name) string { return s.linkTo(cmp.Or(s.gateway, n.Gateway)) }

// AddressOf returns the link to a name for the user.
func (s *Session) AddressOf(n api.Name) string {
	return cmp.Or(s.localLink(n, n.LocalURL), n.Address(s.gatewayOf(n)))
}

// AddressOfVersion returns the link to one version of a name for the user.
func (s *Session) AddressOfVersion(n api.Name, v api.Version) string {
	return cmp.Or(s.localLink(n, v.LocalURL), v.Address(s.gatewayOf(n)))
}

// localLink returns the argument local, a name's localhost URL, if a person reads the output and
// can reach the gateway at its reported address. Otherwise it returns "".
func (s *Session) localLink(n api.Name, local string) string {
	if !IsTerminal(s.Stdout) || !s.HumanOutput() || s.gatewayOf(n) != n.Gateway {
		return ""
	}
	return local
}

// linkTo converts the URL that a peer reports for its gateway into one that the user's browser can
// reach. The browser may run on a different machine than this command.
func (s *Session) linkTo(gateway string) string {
	if link, ok := s.links[gateway]; ok {
		return link
	}
	reachable, allAddrs := ReachableURL(s.API.URL(), gateway)
	if reachable == nil {
		return ""
	}
	switch local := isLoopback(reachable.Hostname()); {
	case allAddrs && local && s.inContainer():
		s.Note("outside this container, links need the address at which its port %s is published; "+
			"set gateway.public_url to that", reachable.Port())
	case allAddrs:
		s.ReplaceLoopback(reachable)
	case local && s.sshServer() != "":
		s.Note("the link works only on this machine. For others, set gateway.listen or "+
			"gateway.public_url; for yourself, connect with ssh -L %s:%s", reachable.Port(),
			reachable.Host)
	}
	s.links[gateway] = reachable.String()
	return reachable.String()
}

// ReachableURL takes the URLs of a peer's API and of another of its listeners, such as the gateway.
// It returns the listener's URL as a client of that API must use it, or nil if the client cannot
// reach the listener. The second result is true if the listener is bound to all addresses.
func ReachableURL(api, listener string) (reachable *url.URL, allAddrs bool) {
	reachable, err := url.Parse(strings.TrimSuffix(listener, "/"))
	here, hereErr := url.Parse(api)
	if err != nil || hereErr != nil || listener == "" {
		return nil, false
	}
	switch ip, _ := netip.ParseAddr(reachable.Hostname()); {
	case ip.IsUnspecified():
		reachable.Host = net.JoinHostPort(here.Hostname(), reachable.Port())
		return reachable, true
	case ip.IsLoopback() && !isLoopback(here.Hostname()):
		return nil, false
	}
	return reachable, false
}

// sshServer returns this machine's address in the user's SSH session, or "".
func (s *Session) sshServer() string {
	// SSH_CONNECTION has four fields: the client's address and port, and then the server's.
	if ssh := strings.Fields(Getenv(s.Lookup, "SSH_CONNECTION")); len(ssh) == 4 {
		return ssh[2]
	}
	return ""
}

// inContainer reports whether the command runs in a container. Our image sets the variable.
func (s *Session) inContainer() bool { return Getenv(s.Lookup, "container") != "" }

// ReplaceLoopback gives a loopback URL an address of this machine at which its port is open, so
// that other machines can use it. It prefers the server address of the SSH session. The URL stays
// if there is none, as when the peer is reached through a tunnel. It also stays in a container,
// whose own address is private.
func (s *Session) ReplaceLoopback(at *url.URL) {
	if !isLoopback(at.Hostname()) || s.inContainer() {
		return
	}
	var hosts []string
	if server := s.sshServer(); server != "" {
		hosts = append(hosts, server)
	}
	all, _ := net.InterfaceAddrs() // on an error, only the SSH server's address is tried
	for _, a := range all {
		if n, ok := a.(*net.IPNet); ok && n.IP.IsGlobalUnicast() {
			hosts = append(hosts, n.IP.String())
		}
	}
	for _, host := range hosts {
		address := net.JoinHostPort(host, at.Port())
		if conn, err := net.DialTimeout("tcp", address, dialTimeout); err == nil {
			_ = conn.Close() // a close error is harmless, because nothing was sent
			at.Host = address
			return
		}
	}
}

func isLoopback(host string) bool {
	ip, err := netip.ParseAddr(host)
	return host == "localhost" || err == nil && ip.IsLoopback()
}
