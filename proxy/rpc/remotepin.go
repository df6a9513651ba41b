package rpc

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"path"
	"strings"
	"sync"
	"time"

	remote "github.com/ipfs/boxo/pinning/remote/client"
	"github.com/ipfs/go-cid"
	cmds "github.com/ipfs/go-ipfs-cmds"
	"github.com/ipfs/kubo/core"
	"github.com/ipfs/kubo/core/commands/cmdenv"
	"github.com/ipfs/kubo/core/commands/cmdutils"
	pincommands "github.com/ipfs/kubo/core/commands/pin"
	coreiface "github.com/ipfs/kubo/core/coreiface"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"

	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/link"
)

// statusInterval is the pause between two questions to a pinning service about a pin.
const statusInterval = 500 * time.Millisecond

// remotePinner implements pin/remote/add. Kubo's version can name only its own node as an origin.
// The error texts are kubo's, because clients match them.
type remotePinner struct {
	node    *core.IpfsNode
	self    peer.ID // this member
	origins originFinder
	connect *link.Method[addressArg, []byte] // applies the member's api.dial_networks
}

// addressArg is the argument of swarm/connect.
type addressArg struct {
	Address string `json:"arg"`
}

// pinRemotely makes next serve pin/remote/add with the members that hold the content as origins.
func pinRemotely(o Options, links clusterLinks, next http.Handler) http.Handler {
	p := remotePinner{o.Node, o.Peers.ID(), newOriginFinder(links),
		link.NewMethod[addressArg, []byte](o.Peers, fanOutPath+"/api/v0/swarm/connect",
			link.CallTimeout, nil)}
	return withLinkCache(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		next.ServeHTTP(w, withWrapper(r, p.wrap))
	}))
}

func (p remotePinner) wrap(original cmds.Function) cmds.Function {
	return func(req *cmds.Request, res cmds.ResponseEmitter, env cmds.Environment) error {
		name, named := req.Options["name"].(string)
		encoder, err := cmdenv.GetCidEncoder(req)
		service := p.serviceOf(req)
		if err != nil || service == nil || cmdutils.ValidatePinName(name) != nil {
			return original(req, res, env) // it reports the mistake
		}
		api, err := cmdenv.GetApi(env, req)
		if err != nil {
			return err
		}
		root, err := resolveArgument(req, api)
		if err != nil {
			return err
		}
		var options []remote.AddOption
		if named {
			options = append(options, remote.PinOpts.WithName(name))
		}
		status, err := p.add(req.Context, api.Swarm(), service, root, options)
		if err == nil && req.Options["background"] != true {
			status, err = awaitRemotePin(req.Context, service, status.GetRequestId())
		}
		if err != nil {
			return err
		}
		return res.Emit(pincommands.RemotePinOutput{Status: status.GetStatus().String(),
			Cid: encoder.Encode(status.GetPin().GetCid()), Name: status.GetPin().GetName()})
	}
}

// serviceOf returns the service of a request, or nil if kubo would not accept it.
func (p remotePinner) serviceOf(req *cmds.Request) *remote.Client {
	conf, err := p.node.Repo.Config()
	if err != nil {
		return nil
	}
	name, _ := req.Options["service"].(string)
	api := conf.Pinning.RemoteServices[name].API
	at, err := url.ParseRequestURI(api.Endpoint)
	if err != nil || at.Scheme != "http" && at.Scheme != "https" || at.RawQuery != "" {
		return nil
	}
	if at.Path = strings.TrimSuffix(path.Clean("/"+at.Path), "/"); path.Base(at.Path) == "pins" {
		return nil
	}
	return remote.NewClient(at.String(), api.Key)
}

// resolveArgument returns the block to which the only argument of a request leads.
func resolveArgument(req *cmds.Request, api coreiface.CoreAPI) (cid.Cid, error) {
	given, err := cmdutils.PathOrCidPath(req.Arguments[0])
	if err != nil {
		return cid.Undef, err
	}
	resolved, _, err := api.ResolvePath(req.Context, given)
	if err != nil {
		return cid.Undef, err
	}
	return resolved.RootCid(), nil
}

// add requests the pin, and connects the origins to the nodes of the service.
func (p remotePinner) add(ctx context.Context, own coreiface.SwarmAPI, service *remote.Client,
	root cid.Cid, options []remote.AddOption) (remote.PinStatusGetter, error) {
	origins, err := p.origins.find(ctx, root)
	if err != nil {
		return nil, NoteFailure(ctx, err)
	}
	status, err := service.Add(ctx, root,
		append(options, remote.PinOpts.WithOrigins(addressesOf(origins)...))...)
	if err != nil {
		return nil, err
	}
	delegates := status.GetDelegates()
	p.dial(ctx, own, origins, delegates[:min(len(delegates), maxOrigins)])
	return status, nil
}

// dial connects this peer and the origins to the delegates, which may be unable to dial them. It
// ignores failures, because the service has other ways to the content.
func (p remotePinner) dial(ctx context.Context, own coreiface.SwarmAPI, origins []origin,
	delegates []ma.Multiaddr) {
	var dialing sync.WaitGroup
	defer dialing.Wait()
	for _, addr := range delegates {
		delegate, err := peer.AddrInfoFromP2pAddr(addr)
		if err != nil {
			continue
		}
		dialing.Go(func() { _ = own.Connect(ctx, *delegate) })
		for _, o := range origins[:min(len(origins), maxOrigins)] {
			if o.member != p.self {
				dialing.Go(func() { _, _ = p.connect.Call(ctx, o.member, addressArg{addr.String()}) })
			}
		}
	}
}

// awaitRemotePin waits until a service has the pin.
func awaitRemotePin(ctx context.Context, service *remote.Client,
	id string) (remote.PinStatusGetter, error) {
	for {
		status, err := service.GetStatusByID(ctx, id)
		switch {
		case err != nil:
			return nil, fmt.Errorf("failed to check pin status for requestid=%q due to error: %w", id, err)
		case status.GetRequestId() != id:
			return nil, fmt.Errorf("failed to check pin status for requestid=%q, remote service sent "+
				"unexpected requestid=%q", id, status.GetRequestId())
		case status.GetStatus() == remote.StatusFailed:
			return nil, fmt.Errorf("remote service failed to pin requestid=%q", id)
		case status.GetStatus() == remote.StatusPinned:
			return status, nil
		case !syncs.Tick(ctx, statusInterval):
			return nil, fmt.Errorf("waiting for pin interrupted, requestid=%q remains on remote service", id)
		}
	}
}
