package link

import (
	"errors"
	"fmt"
	"net"
	"syscall"

	"github.com/libp2p/go-libp2p"
	"github.com/libp2p/go-libp2p/core/crypto"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/metrics"
	"github.com/libp2p/go-libp2p/core/network"
	"github.com/libp2p/go-libp2p/p2p/net/swarm"
	"github.com/libp2p/go-libp2p/p2p/security/noise"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"

	"github.com/underlay/underlay/peer/liveness"
)

// HostOptions configure the host of the private network.
type HostOptions struct {
	// Listen is the host:port on which the host accepts connections.
	Listen    string
	Announce  []string // host:port of each address for other peers; default: the listen addresses
	Key       crypto.PrivKey
	Secrets   *Secrets
	Bandwidth metrics.Reporter
}

// OpenHost starts the host of the private network. It uses TCP, protected by the cluster secret,
// and does not dial any peer itself.
func OpenHost(o HostOptions) (host.Host, error) {
	addrs, err := listenAddrs(o.Listen)
	if err != nil {
		return nil, fmt.Errorf("cluster.listen: %w", err)
	}
	announced, err := multiaddrs(o.Announce)
	if err != nil {
		return nil, fmt.Errorf("cluster.announce: %w", err)
	}
	h, err := libp2p.New(
		libp2p.Identity(o.Key),
		libp2p.ListenAddrs(addrs[0]),
		libp2p.AddrsFactory(func(own []ma.Multiaddr) []ma.Multiaddr {
			if len(announced) > 0 {
				return announced
			}
			return own
		}),
		libp2p.NoTransports,
		libp2p.Transport(o.Secrets.transport),
		libp2p.DefaultMuxers, liveness.RecordActivity,
		libp2p.ConnectionGater(gater{o.Secrets}),
		libp2p.Security(noise.ID, noise.New),
		// Set no resource limits, because only peers with the cluster secret can connect.
		libp2p.ResourceManager(&network.NullResourceManager{}),
		libp2p.BandwidthReporter(o.Bandwidth),
		libp2p.DisableRelay(),
		libp2p.DisableMetrics(),
	)
	if err != nil {
		return nil, fmt.Errorf("listen for cluster peers on %s: %w", o.Listen, err)
	}
	for _, addr := range addrs[1:] {
		// Add the remaining listen addresses one by one. Given all at once, libp2p would report success
		// even if the port is taken for only one of IPv4 and IPv6.
		err := h.Network().(*swarm.Swarm).AddListenAddr(addr)
		if err != nil && !errors.Is(err, syscall.EAFNOSUPPORT) {
			return nil, errors.Join(fmt.Errorf("listen for cluster peers on %s: %w", o.Listen, err), h.Close())
		}
	}
	return h, nil
}

// OpenDialOnlyHost starts a host of the private network that makes connections and accepts none.
func OpenDialOnlyHost(identity libp2p.Option, secrets *Secrets) (host.Host, error) {
	return libp2p.New(
		identity, libp2p.NoListenAddrs, libp2p.NoTransports, libp2p.Transport(secrets.transport),
		libp2p.Security(noise.ID, noise.New),
		libp2p.ResourceManager(&network.NullResourceManager{}), libp2p.DisableRelay(),
		libp2p.DisableMetrics(),
	)
}

// listenAddrs converts host:port to multiaddrs for listening. An empty host and [::] mean all
// addresses of IPv4 and IPv6. IPv6 comes last, because the machine may not support it.
func listenAddrs(hostport string) ([]ma.Multiaddr, error) {
	tcpAddr, err := net.ResolveTCPAddr("tcp", hostport)
	if err != nil {
		return nil, fmt.Errorf("resolve %q: %w", hostport, err)
	}
	ips := []net.IP{tcpAddr.IP}
	if tcpAddr.IP == nil || tcpAddr.IP.Equal(net.IPv6zero) {
		ips = []net.IP{net.IPv4zero, net.IPv6zero}
	}
	addrs := make([]ma.Multiaddr, len(ips))
	for i, ip := range ips {
		addrs[i], err = manet.FromNetAddr(&net.TCPAddr{IP: ip, Port: tcpAddr.Port})
		if err != nil {
			return nil, err
		}
	}
	return addrs, nil
}

// multiaddrs converts host:port addresses to multiaddrs.
func multiaddrs(hostports []string) ([]ma.Multiaddr, error) {
	addrs := make([]ma.Multiaddr, 0, len(hostports))
	for _, hp := range hostports {
		addr, err := DialAddr(hp)
		if err != nil {
			return nil, err
		}
		addrs = append(addrs, addr)
	}
	return addrs, nil
}

// DialAddr converts host:port to a multiaddr for dialling. A DNS name is resolved at each dial.
func DialAddr(hostport string) (ma.Multiaddr, error) {
	name, port, err := net.SplitHostPort(hostport)
	if err != nil {
		return nil, fmt.Errorf("address %q: %w", hostport, err)
	}
	kind := "dns"
	if ip := net.ParseIP(name); ip != nil {
		kind = "ip6"
		if ip.To4() != nil {
			kind = "ip4"
		}
	}
	addr, err := ma.NewMultiaddr("/" + kind + "/" + name + "/tcp/" + port)
	if err != nil {
		return nil, fmt.Errorf("address %q: %w", hostport, err)
	}
	return addr, nil
}
