package publicnet

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/ipfs/boxo/autoconf"
	"github.com/ipfs/boxo/ipld/unixfs"
	routers "github.com/ipfs/boxo/routing/http/client"
	"github.com/ipfs/boxo/routing/http/types"
	"github.com/ipfs/boxo/routing/http/types/iter"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"

	"github.com/underlay/underlay/internal/reach"
	"github.com/underlay/underlay/internal/syncs"
)

// dialFromRouters dials nodes that the delegated routers name. It is the last way into the network.
func (s *Service) dialFromRouters(ctx context.Context) error {
	conf, err := s.o.Node.Repo.Config()
	if err != nil || s.o.Node.DHT == nil {
		return err
	}
	return errors.Join(syncs.Parallel(conf.DelegatedRoutersWithAutoConf(), func(url string) error {
		nodes, err := nodesOfRouter(ctx, url, s.o.Node.Identity)
		s.dial(ctx, s.distinctOutsiders(nodes))
		if err != nil {
			return fmt.Errorf("ask the router %s for nodes: %w", url, err)
		}
		return nil
	})...)
}

// nodesOfRouter returns the nodes that are closest to self. Some routers know only providers, so it
// also asks for providers of the empty folder, which most kubo nodes announce.
func nodesOfRouter(ctx context.Context, url string, self peer.ID) ([]peer.AddrInfo, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	endpoint, err := autoconf.DetermineKnownCapabilities(url, true, false)
	if err != nil {
		return nil, err
	}
	router, err := routers.New(endpoint.BaseURL)
	if err != nil {
		return nil, err
	}
	var closest, providers []peer.AddrInfo
	var errs [2]error
	var asking sync.WaitGroup
	if endpoint.Capabilities.Peers {
		asking.Go(func() { closest, errs[0] = readNodes(router.GetClosestPeers(ctx, peer.ToCid(self))) })
	}
	if endpoint.Capabilities.Providers {
		providers, errs[1] = readNodes(router.FindProviders(ctx, unixfs.EmptyDirNode().Cid()))
	}
	asking.Wait()
	return append(closest, providers...), errors.Join(errs[:]...)
}

// readNodes returns the first nodes with public addresses in the response of a router.
func readNodes[T types.Record](found iter.ResultIter[T],
	err error) (nodes []peer.AddrInfo, _ error) {
	if err != nil {
		return nil, err
	}
	defer found.Close()
	for len(nodes) < maxSavedNodes && found.Next() {
		result := found.Val()
		if result.Err != nil {
			return nodes, result.Err
		}
		record, ok := any(result.Val).(*types.PeerRecord)
		if !ok || record == nil || record.ID == nil {
			continue
		}
		var addrs []ma.Multiaddr
		for _, a := range record.Addrs {
			addrs = append(addrs, a.Multiaddr)
		}
		if addrs = reach.Direct(addrs); len(addrs) > 0 {
			nodes = append(nodes, peer.AddrInfo{ID: *record.ID, Addrs: addrs})
		}
	}
	return nodes, nil
}
