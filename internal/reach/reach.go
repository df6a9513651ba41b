// Package reach restricts which client-supplied addresses a peer connects to. It allows public
// addresses, and the networks that the operator has listed. Otherwise a client could use the peer
// to probe its network.
//
// Start reading at [Rule.Resolve].
package reach

import (
	"context"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"syscall"

	"github.com/libp2p/go-libp2p/p2p/transport/websocket"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
)

// Limits on name resolution, the same as in libp2p.
const (
	maxSteps     = 4
	maxAddresses = 100
)

// Resolver replaces the first name in an address by its targets.
type Resolver interface {
	Resolve(ctx context.Context, addr ma.Multiaddr) ([]ma.Multiaddr, error)
}

// Rule allows public addresses. The zero value allows no others.
type Rule struct{ networks []netip.Prefix }

// Networks returns a rule that also allows some networks.
func Networks(also []netip.Prefix) Rule { return Rule{slices.Clone(also)} }

// forbiddenError reports an address that the rule does not allow.
type forbiddenError struct{ addr fmt.Stringer }

// Error implements error.
func (e forbiddenError) Error() string {
	return fmt.Sprintf("%s is not a public address; the operator can allow its network with "+
		"api.dial_networks", e.addr)
}

// HTTPStatus returns the status that the APIs return.
func (forbiddenError) HTTPStatus() int { return http.StatusForbidden }

// Resolve replaces a name in addr by its IP addresses, and returns one address for each. The caller
// must connect to these and not to addr, because the name may change. Resolve fails if one of the
// addresses is not allowed.
func (r Rule) Resolve(ctx context.Context, resolver Resolver,
	addr ma.Multiaddr) ([]ma.Multiaddr, error) {
	found := []ma.Multiaddr{addr}
	for range maxSteps {
		var next []ma.Multiaddr
		for _, a := range found {
			if !hasDNSName(a) {
				next = append(next, a)
				continue
			}
			resolved, err := resolver.Resolve(ctx, keepServerName(a))
			if err != nil {
				return nil, fmt.Errorf("resolve %s: %w", a, err)
			}
			next = append(next, resolved...)
		}
		if len(next) > maxAddresses {
			return nil, fmt.Errorf("%s leads to more than %d addresses", addr, maxAddresses)
		}
		found = next
		if !slices.ContainsFunc(found, hasDNSName) {
			break
		}
	}
	for _, a := range found {
		if !r.allows(a) {
			return nil, forbiddenError{a}
		}
	}
	return found, nil
}

func hasDNSName(a ma.Multiaddr) bool {
	if len(a) == 0 {
		return false
	}
	switch a[0].Protocol().Code {
	case ma.P_DNS, ma.P_DNS4, ma.P_DNS6, ma.P_DNSADDR:
		return true
	}
	return false
}

// keepServerName keeps the name in the address of a secure websocket, because the certificate must
// contain it.
func keepServerName(a ma.Multiaddr) ma.Multiaddr {
	at := a
	id := ma.Multiaddr(nil)
	if _, last := ma.SplitLast(a); last != nil && last.Protocol().Code == ma.P_P2P {
		at, id = a[:len(a)-1], a[len(a)-1:]
	}
	if noted, err := new(websocket.WebsocketTransport).Resolve(context.Background(), at); err == nil &&
		len(noted) == 1 {
		return noted[0].Encapsulate(id)
	}
	return a // it is not a websocket
}

// allows checks the first hop of a connection to an address, which may be a relay.
func (r Rule) allows(a ma.Multiaddr) bool {
	if len(a) == 0 {
		return false
	}
	switch a[0].Protocol().Code {
	case ma.P_IP4, ma.P_IP6:
		ip, ok := netip.AddrFromSlice(a[0].RawValue())
		return ok && r.Allows(ip)
	case ma.P_P2P: // a relay whose address the node already knows
		return true
	}
	return false
}

// Allows reports whether the peer may connect to an IP address that a client has named.
func (r Rule) Allows(ip netip.Addr) bool {
	ip = ip.Unmap()
	if slices.ContainsFunc(r.networks, func(n netip.Prefix) bool { return n.Contains(ip) }) {
		return true
	}
	if inner, ok := embeddedIPv4(ip); ok {
		return r.Allows(inner)
	}
	addr, err := manet.FromIP(ip.AsSlice())
	return err == nil && manet.IsPublicAddr(addr)
}

// Control applies the rule to the connections of a net.Dialer.
func (r Rule) Control(_, address string, _ syscall.RawConn) error {
	at, err := netip.ParseAddrPort(address)
	if err == nil && !r.Allows(at.Addr()) {
		return forbiddenError{at.Addr()}
	}
	return err
}

// embeddedIPv4 returns the IPv4 address into which a gateway translates an IPv6 address (RFC 3056,
// 4380, 6052, 8215). The zero Addr means that it is unknown.
func embeddedIPv4(ip netip.Addr) (inner netip.Addr, ok bool) {
	if !ip.Is6() {
		return netip.Addr{}, false
	}
	raw := ip.As16()
	for _, t := range []struct {
		prefix string
		at     int // where the IPv4 address is
	}{{"64:ff9b::/96", 12}, {"2002::/16", 2}, {"64:ff9b:1::/48", -1}, {"2001::/32", -1}} {
		switch {
		case !netip.MustParsePrefix(t.prefix).Contains(ip):
		case t.at < 0:
			return netip.Addr{}, true
		default:
			return netip.AddrFrom4([4]byte(raw[t.at : t.at+4])), true
		}
	}
	return netip.Addr{}, false
}
