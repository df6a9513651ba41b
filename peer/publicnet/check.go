package publicnet

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	bitswap "github.com/ipfs/boxo/bitswap/client"
	"github.com/ipfs/boxo/bitswap/network/bsnet"
	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/boxo/namesys"
	"github.com/ipfs/boxo/path"
	"github.com/ipfs/go-cid"
	"github.com/ipfs/go-datastore"
	"github.com/libp2p/go-libp2p"
	dht "github.com/libp2p/go-libp2p-kad-dht"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/internal/parse"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs"
)

// stepLimit bounds each step of a check.
const stepLimit = 20 * time.Second

// Check looks for a CID or name with a new node, which knows only some public nodes. That node runs
// on this machine, so it may pass a firewall that blocks others.
func (m *Monitor) Check(ctx context.Context, target string) (wire.Check, error) {
	p, err := m.pathOf(ctx, target)
	if err != nil {
		return wire.Check{}, httperr.With(http.StatusBadRequest,
			fmt.Errorf("%q is neither a CID nor a name", target))
	}
	if !m.o.Public {
		return wire.Check{Steps: []wire.CheckStep{failed(wire.StepNetwork,
			"public_network is false, so the cluster announces nothing")}}, nil
	}
	select {
	case m.checks <- struct{}{}:
		defer func() { <-m.checks }()
	case <-ctx.Done():
		return wire.Check{}, ctx.Err()
	}
	h, err := newHost()
	if err != nil {
		return wire.Check{}, err
	}
	defer h.Close()
	s := &probe{Monitor: m, target: p}
	s.dht, err = dht.New(h, dht.Mode(dht.ModeClient), dht.DisableAutoRefresh(),
		dht.QueryFilter(dht.PublicQueryFilter), dht.AddressFilter(public))
	if err != nil {
		return wire.Check{}, err
	}
	defer s.dht.Close()
	return s.search(ctx), ctx.Err()
}

func (m *Monitor) pathOf(ctx context.Context, target string) (path.Path, error) {
	if n, err := m.o.Name(ctx, target); err == nil && !strings.Contains(target, ".") {
		target = "/ipns/" + n.IPNS
	} else if strings.Contains(target, ".") && !strings.Contains(target, "/") {
		target = "/ipns/" + target // outside nodes ask DNS
	}
	return parse.Path(target)
}

func newHost() (host.Host, error) {
	return libp2p.New(libp2p.NoListenAddrs, libp2p.DisableMetrics())
}

func public(addrs []ma.Multiaddr) []ma.Multiaddr {
	return ma.FilterAddrs(addrs, manet.IsPublicAddr)
}

func failed(step, format string, args ...any) wire.CheckStep {
	return wire.CheckStep{Step: step, Text: fmt.Sprintf(format, args...)}
}

func passed(step, format string, args ...any) wire.CheckStep {
	return wire.CheckStep{Step: step, OK: true, Text: fmt.Sprintf(format, args...)}
}

// probe is a running check.
type probe struct {
	*Monitor
	dht       *dht.IpfsDHT
	target    path.Path
	root      cid.Cid
	providers []peer.AddrInfo // the ones that are members
}

func (s *probe) search(ctx context.Context) (c wire.Check) {
	take := func(step func(context.Context) wire.CheckStep) bool {
		ctx, cancel := context.WithTimeout(ctx, stepLimit)
		defer cancel()
		c.Steps = append(c.Steps, step(ctx))
		return c.Steps[len(c.Steps)-1].OK
	}
	if !take(s.join) || s.target.Mutable() && !take(s.resolve) {
		return c
	}
	c.Cid = s.target.Segments()[1]
	s.root, _ = cid.Decode(c.Cid) // the path is valid
	take(s.findProviders)
	for _, provider := range s.providers {
		c.Found = take(func(ctx context.Context) wire.CheckStep {
			if len(provider.Addrs) == 0 { // they expire before the record
				found, _ := s.dht.FindPeer(ctx, provider.ID)
				provider.Addrs = found.Addrs
			}
			provider.Addrs = public(provider.Addrs)
			step := visit(ctx, provider, s.root)
			step.Node = provider.ID.String()
			return step
		}) || c.Found
	}
	return c
}

func (s *probe) isMember(id peer.ID) bool {
	members, err := ipfs.Members(s.o.Node)
	return id == s.o.Node.Identity || err == nil && members.Admitted(id)
}

func (s *probe) join(ctx context.Context) wire.CheckStep {
	_, known := ipfs.PublicPeers(s.o.Node, 20)
	known = slices.DeleteFunc(known, func(n peer.AddrInfo) bool { return s.isMember(n.ID) })
	var dialing sync.WaitGroup
	defer dialing.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for _, node := range known {
		node.Addrs = public(node.Addrs)
		dialing.Go(func() { _ = s.dht.Host().Connect(ctx, node) }) // one is enough
	}
	for len(known) > 0 && syncs.Sleep(ctx, 100*time.Millisecond) {
		if s.dht.RoutingTable().Size() > 0 {
			return passed(wire.StepNetwork, "public nodes answer")
		}
	}
	return failed(wire.StepNetwork, "no public node answers; check ipfs.Bootstrap, and whether the "+
		"peer may connect to others")
}

func (s *probe) resolve(ctx context.Context) wire.CheckStep {
	var to namesys.Result
	names, err := namesys.NewNameSystem(s.dht, namesys.WithDNSResolver(s.o.Node.DNSResolver))
	if err == nil {
		to, err = names.Resolve(ctx, s.target)
	}
	if err != nil {
		return failed(wire.StepName, "the network does not know %s: %v", s.target, err)
	}
	s.target = to.Path
	return passed(wire.StepName, "the name leads to %s", to.Path)
}

func (s *probe) findProviders(ctx context.Context) wire.CheckStep {
	all := make(map[peer.ID]peer.AddrInfo)
	for provider := range s.dht.FindProvidersAsync(ctx, s.root, 0) {
		all[provider.ID] = provider // repeated if it first came without addresses
	}
	for id, provider := range all {
		if s.isMember(id) {
			s.providers = append(s.providers, provider)
		}
	}
	switch {
	case len(s.providers) > 0:
		return passed(wire.StepAnnounced, "%d of its %d providers are members", len(s.providers),
			len(all))
	case len(public(s.o.Node.PeerHost.Addrs())) == 0:
		return failed(wire.StepAddress, "this peer has no public address to announce; %s", setAddress)
	}
	return failed(wire.StepAnnounced, "no member has announced it, and %d other nodes have; "+
		"\"underlay status\" shows whether it is pinned", len(all))
}

const setAddress = "open the node's port, and name the address in ipfs.Addresses.AppendAnnounce"

// visit asks one provider for a block, from a new node that knows no other peers.
func visit(ctx context.Context, provider peer.AddrInfo, c cid.Cid) wire.CheckStep {
	if len(provider.Addrs) == 0 {
		return failed(wire.StepAddress, "it is announced without a public address; %s", setAddress)
	}
	provider.Addrs = ma.FilterAddrs(provider.Addrs, func(a ma.Multiaddr) bool {
		_, err := a.ValueForProtocol(ma.P_CIRCUIT)
		return err != nil
	})
	if len(provider.Addrs) == 0 {
		return failed(wire.StepRelay, "only a relay leads to it, which fails for many; %s", setAddress)
	}
	h, err := newHost()
	if err != nil {
		return failed(wire.StepNetwork, "cannot start a node: %v", err)
	}
	defer h.Close()
	network := bsnet.NewFromIpfsHost(h)
	client := bitswap.New(ctx, network, nil, blockstore.NewBlockstore(datastore.NewNullDatastore()))
	network.Start(client)
	defer client.Close()
	defer network.Stop()
	if err := h.Connect(ctx, provider); errors.Is(err, syscall.ECONNREFUSED) {
		return failed(wire.StepPort, "the port is closed at %s; check that the peer runs, and that the "+
			"port is forwarded", provider.Addrs)
	} else if err != nil {
		return failed(wire.StepAddress, "the node does not answer at %s; %s", provider.Addrs, setAddress)
	}
	if _, err := client.GetBlock(ctx, c); err != nil {
		return failed(wire.StepBlock, "it accepts connections, but does not send the block")
	}
	return passed(wire.StepBlock, "it has sent the root block")
}
