package publicnet

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/ipfs/boxo/ipns"
	"github.com/ipfs/boxo/namesys"
	"github.com/ipfs/boxo/path"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p"
	dht "github.com/libp2p/go-libp2p-kad-dht"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/internal/parse"
	"github.com/underlay/underlay/internal/syncs"
)

const (
	// stepTimeout bounds each step of a check.
	stepTimeout = 20 * time.Second
	// othersTimeout bounds the wait for other providers after one has sent the content. A former
	// holder never replies.
	othersTimeout = 6 * time.Second
)

// Check looks for a CID or name, with or without a path, from a new node that asks only outside
// nodes. That node runs on this machine, so it may pass a firewall that blocks others.
func (s *Service) Check(ctx context.Context, target string) (api.Check, error) {
	wanted, err := s.pathOf(ctx, target)
	if err != nil {
		return api.Check{}, httperr.With(http.StatusBadRequest,
			fmt.Errorf("%q is neither a CID nor a name", target))
	}
	if !s.o.Public {
		return api.Check{Steps: []api.CheckStep{failed(api.StepNetwork,
			"public_network is false, so the cluster announces nothing")}}, nil
	}
	return s.check(ctx, wanted, (*probe).search)
}

// check runs some steps of a check with a new node.
func (s *Service) check(ctx context.Context, target path.Path,
	steps func(*probe, context.Context)) (api.Check, error) {
	if err := syncs.Send(ctx, s.checks, struct{}{}); err != nil {
		return api.Check{}, err
	}
	defer func() { <-s.checks }()
	h, err := newHost()
	if err != nil {
		return api.Check{}, err
	}
	defer h.Close()
	p := &probe{Service: s, target: target}
	p.dht, err = dht.New(h, dht.Mode(dht.ModeClient), dht.DisableAutoRefresh(),
		dht.AddressFilter(publicAddrs), dht.QueryFilter(func(d any, node peer.AddrInfo) bool {
			return s.isOutsider(node.ID) && dht.PublicQueryFilter(d, node)
		}), dht.RoutingTableFilter(func(_ any, id peer.ID) bool { return s.isOutsider(id) }))
	if err != nil {
		return api.Check{}, err
	}
	defer p.dht.Close()
	steps(p, ctx)
	return p.result, ctx.Err()
}

func (s *Service) pathOf(ctx context.Context, target string) (path.Path, error) {
	name, rest, _ := strings.Cut(strings.TrimPrefix(target, "/ipns/"), "/")
	onGateway := strings.HasPrefix(rest, "ipfs/") || strings.HasPrefix(rest, "ipns/")
	if _, err := cid.Decode(name); err == nil && rest != "" && name+"/"+rest == target {
		if root, err := parse.Path(name); err == nil { // it may be an IPNS name
			target = root.String() + "/" + rest
		}
	} else if strings.Contains(name, ".") && !onGateway { // outside nodes ask DNS
		target = "/ipns/" + name + "/" + rest
	} else if site, err := s.o.Site(ctx, name); err == nil {
		target = "/ipns/" + site.IPNS + "/" + rest
	}
	return parse.Path(strings.TrimSuffix(target, "/"))
}

func newHost() (host.Host, error) {
	return libp2p.New(libp2p.NoListenAddrs, libp2p.DisableMetrics())
}

func publicAddrs(addrs []ma.Multiaddr) []ma.Multiaddr {
	return ma.FilterAddrs(addrs, manet.IsPublicAddr)
}

func failed(step, format string, args ...any) api.CheckStep {
	return api.CheckStep{Step: step, Text: fmt.Sprintf(format, args...)}
}

func passed(step, format string, args ...any) api.CheckStep {
	return api.CheckStep{Step: step, OK: true, Text: fmt.Sprintf(format, args...)}
}

// probe is a running check.
type probe struct {
	*Service
	dht       *dht.IpfsDHT
	target    path.Path
	root      cid.Cid
	providers []peer.AddrInfo // the ones that are members
	result    api.Check
}

// runStep runs a step, and reports whether it has passed.
func (p *probe) runStep(ctx context.Context, step func(context.Context) api.CheckStep) bool {
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	done := step(ctx)
	p.result.Steps = append(p.result.Steps, done)
	return done.OK
}

// lookUpName runs only the steps that find the target of one of the cluster's names.
func (p *probe) lookUpName(ctx context.Context) {
	p.result.Found = p.runStep(ctx, p.join) && p.runStep(ctx, p.resolveOwn)
}

// search runs all steps.
func (p *probe) search(ctx context.Context) {
	if !p.runStep(ctx, p.join) || p.ownTarget(ctx) != nil && !p.runStep(ctx, p.resolveOwn) ||
		p.target.Mutable() && !p.runStep(ctx, p.resolve) {
		return
	}
	p.result.Cid = p.target.Segments()[1]
	p.root, _ = cid.Decode(p.result.Cid) // the path is valid
	p.runStep(ctx, p.findProviders)
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	for _, step := range syncs.Parallel(p.providers, func(provider peer.AddrInfo) api.CheckStep {
		step := fetchFrom(ctx, p.withAddresses(ctx, provider), p.target)
		step.Node = provider.ID.String()
		if step.OK {
			time.AfterFunc(othersTimeout, cancel)
		}
		return step
	}) {
		p.result.Steps = append(p.result.Steps, step)
		p.result.Found = p.result.Found || step.OK
	}
}

// withAddresses returns a provider with the addresses to try.
func (p *probe) withAddresses(ctx context.Context, provider peer.AddrInfo) peer.AddrInfo {
	if len(provider.Addrs) == 0 { // they expire before the record
		found, _ := p.dht.FindPeer(ctx, provider.ID)
		provider.Addrs = found.Addrs
	}
	provider.Addrs = publicAddrs(provider.Addrs)
	if provider.ID == p.o.Node.Identity && len(provider.Addrs) > 0 {
		provider.Addrs = append(provider.Addrs, p.behindOpenNAT()...)
	}
	return provider
}

func (p *probe) join(ctx context.Context) api.CheckStep {
	ids, _ := outsideNodes(p.o.Node)
	known := addressesOf(p.o.Node, ids)
	var dialing sync.WaitGroup
	defer dialing.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	for _, node := range known {
		dialing.Go(func() { _ = p.dht.Host().Connect(ctx, node) }) // one is enough
	}
	for len(known) > 0 && syncs.Sleep(ctx, 100*time.Millisecond) {
		if p.dht.RoutingTable().Size() > 0 {
			return passed(api.StepNetwork, "public nodes answer")
		}
	}
	return failed(api.StepNetwork, "no public node answers; check ipfs.Bootstrap, and whether the "+
		"peer may connect to others")
}

// ownTarget returns the current target of the checked name, or nil for a foreign name.
func (p *probe) ownTarget(ctx context.Context) path.Path {
	name, err := ipns.NameFromString(p.target.Segments()[1])
	if err != nil || !p.target.Mutable() {
		return nil
	}
	to, _, _ := p.o.Names.Target(ctx, name) // after an error it is checked like any other name
	return to
}

// resolveOwn compares the record that outside nodes have with the cluster's.
func (p *probe) resolveOwn(ctx context.Context) api.CheckStep {
	want := p.ownTarget(ctx)
	name, _ := ipns.NameFromString(p.target.Segments()[1])   // it is one of the cluster's
	raw, _ := p.dht.GetValue(ctx, string(name.RoutingKey())) // after a timeout, the best so far
	var to path.Path
	record, err := ipns.UnmarshalRecord(raw)
	if err == nil {
		to, err = record.Value()
	}
	switch {
	case err != nil || want == nil:
		return failed(api.StepName, "no public node has a record of the name")
	case to.String() != want.String():
		return failed(api.StepName, "public nodes have another version of the name")
	}
	if p.target, err = path.Join(to, p.target.Segments()[2:]...); err != nil {
		return failed(api.StepPath, "the path is invalid: %v", err)
	}
	return passed(api.StepName, "the name leads to %s", to)
}

func (p *probe) resolve(ctx context.Context) api.CheckStep {
	var to namesys.Result
	names, err := namesys.NewNameSystem(p.dht, namesys.WithDNSResolver(p.o.Node.DNSResolver))
	if err == nil {
		to, err = names.Resolve(ctx, p.target)
	}
	if err != nil {
		return failed(api.StepName, "the network does not know %s: %v", p.target, err)
	}
	p.target = to.Path
	return passed(api.StepName, "the name leads to %s", to.Path)
}

func (p *probe) findProviders(ctx context.Context) api.CheckStep {
	all := make(map[peer.ID]peer.AddrInfo)
	for provider := range p.dht.FindProvidersAsync(ctx, p.root, 0) {
		all[provider.ID] = provider // repeated if it first came without addresses
	}
	for id, provider := range all {
		if !p.isOutsider(id) {
			p.providers = append(p.providers, provider)
		}
	}
	switch {
	case len(p.providers) > 0:
		return passed(api.StepAnnounced, "%d of its %d providers are members", len(p.providers),
			len(all))
	case len(publicAddrs(p.o.Node.PeerHost.Addrs())) == 0:
		return failed(api.StepAddress, "this peer has no public address to announce; %s", addressAdvice)
	}
	return failed(api.StepAnnounced, "no member has announced it, and %d other nodes have; "+
		"\"underlay status\" shows whether it is pinned; private objects are never announced", len(all))
}

const addressAdvice = "open the node's port, and name the address in ipfs.Addresses.AppendAnnounce"
