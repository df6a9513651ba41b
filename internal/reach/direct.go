package reach

import (
	"slices"

	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"
)

// Direct returns the addresses at which any IPFS node can dial another. They are public, and belong
// to neither a relay nor a gateway.
func Direct(addrs []ma.Multiaddr) []ma.Multiaddr {
	return ma.FilterAddrs(addrs, func(a ma.Multiaddr) bool {
		return manet.IsPublicAddr(a) && !IsRelayed(a) && !has(a, ma.P_HTTP, ma.P_HTTPS)
	})
}

// IsRelayed reports whether an address leads through a relay.
func IsRelayed(a ma.Multiaddr) bool { return has(a, ma.P_CIRCUIT) }

// HasCertificate reports whether an address contains the hash of a certificate. Such an address is
// long, and expires.
func HasCertificate(a ma.Multiaddr) bool { return has(a, ma.P_CERTHASH) }

func has(a ma.Multiaddr, protocols ...int) bool {
	return slices.ContainsFunc(a,
		func(c ma.Component) bool { return slices.Contains(protocols, c.Code()) })
}
