package files

// This file pins the root of the files at the services of `ipfs pin remote` whose Policies.MFS asks
// for it. Kubo does that only in its own daemon.

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"time"

	remote "github.com/ipfs/boxo/pinning/remote/client"
	"github.com/ipfs/go-cid"
	kuboconfig "github.com/ipfs/kubo/config"
	"github.com/ipfs/kubo/core"
	"github.com/libp2p/go-libp2p/core/host"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/leadertask"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/trial"
	"github.com/underlay/underlay/internal/loops"
	"github.com/underlay/underlay/peer/shared/keys"
)

const (
	checkEvery     = 5 * time.Second
	serviceTimeout = 30 * time.Second
	// confirmEvery is how often an unchanged root is looked up, in case its pin has failed.
	confirmEvery = time.Hour
	// retryAfter is the pause for a service that has failed. The others continue meanwhile.
	retryAfter = 30 * time.Second
)

// remotePinner remembers the last pin at each service. A service whose settings change counts as
// new.
type remotePinner struct {
	node *core.IpfsNode
	keys *keys.Keys
	root func() (cid.Cid, error)
	last map[kuboconfig.RemotePinningService]remotePin
}

type remotePin struct {
	root   cid.Cid
	at     time.Time
	failed time.Time // of the last attempt, if it failed
}

// RemotePinTask returns the leader task. root returns the root of the files. A trial pins
// nothing, because it would replace the pins of the original cluster.
func RemotePinTask(node *core.IpfsNode, state records.State, keys *keys.Keys,
	root func() (cid.Cid, error), logger *slog.Logger) leadertask.Task {
	p := &remotePinner{node, keys, root, make(map[kuboconfig.RemotePinningService]remotePin)}
	return leadertask.Task{Name: "pin the files at remote services", Every: checkEvery,
		Begin: func() { clear(p.last) },
		Do: func(ctx context.Context) (bool, error) {
			conf, err := node.Repo.Config()
			if err != nil {
				return false, err
			}
			if err := trial.Check(consensus.WithStale(ctx), state); err != nil {
				return false, trial.Ignore(err)
			}
			for name, service := range conf.Pinning.RemoteServices {
				if err := p.follow(ctx, service); err != nil && ctx.Err() == nil {
					loops.Of(ctx).Fail(err)
					p.last[service] = remotePin{failed: time.Now()}
					logger.Warn("could not pin the files at a remote service; retrying", "service", name,
						"error", err)
				}
			}
			return false, nil
		}}
}

func (p *remotePinner) follow(ctx context.Context, service kuboconfig.RemotePinningService) error {
	policy := service.Policies.MFS
	last := p.last[service]
	if !policy.Enable {
		return nil
	}
	if time.Since(last.failed) < retryAfter {
		loops.Of(ctx).Skip()
		return nil
	}
	interval, err := time.ParseDuration(cmp.Or(policy.RepinInterval, "5m"))
	if err != nil || time.Since(last.at) < interval {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, serviceTimeout)
	defer cancel()
	ring, err := p.keys.Open(ctx) // also catches up, so that the root is current
	if err != nil {
		return err
	}
	root, err := p.root()
	if err != nil || root == last.root && time.Since(last.at) < confirmEvery {
		return err
	}
	self, err := peer.IDFromPrivateKey(ring.Self) // the same for every leader
	if err == nil {
		err = p.pin(ctx, service.API, cmp.Or(policy.PinName, "policy/"+self.String()+"/mfs"), root)
	}
	if err == nil {
		p.last[service] = remotePin{root: root, at: time.Now()}
	}
	return err
}

// pin points the service's pin with the given name at root.
func (p *remotePinner) pin(ctx context.Context, at kuboconfig.RemotePinningServiceAPI, name string,
	root cid.Cid) error {
	service := remote.NewClient(at.Endpoint, at.Key)
	old, _, err := service.LsBatchSync(ctx, remote.PinOpts.FilterName(name),
		remote.PinOpts.FilterStatus(remote.StatusQueued, remote.StatusPinning, remote.StatusPinned,
			remote.StatusFailed))
	if err != nil {
		return err
	}
	old = slices.DeleteFunc(old, func(s remote.PinStatusGetter) bool {
		return s.GetPin().GetName() != name // some services ignore the filter
	})
	if slices.ContainsFunc(old, func(s remote.PinStatusGetter) bool {
		return s.GetPin().GetCid() == root && s.GetStatus() != remote.StatusFailed
	}) {
		return nil
	}
	origins, err := peer.AddrInfoToP2pAddrs(host.InfoFromHost(p.node.PeerHost))
	if err != nil {
		return err
	}
	const maxOrigins = 20 // by the API's specification
	options := []remote.AddOption{remote.PinOpts.WithName(name),
		remote.PinOpts.WithOrigins(origins[:min(len(origins), maxOrigins)]...)}
	if len(old) == 0 {
		_, err = service.Add(ctx, root, options...)
	} else {
		_, err = service.Replace(ctx, old[0].GetRequestId(), root, options...)
	}
	return err
}
