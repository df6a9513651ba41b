package rpc

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	ma "github.com/multiformats/go-multiaddr"
	manet "github.com/multiformats/go-multiaddr/net"

	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/link"
	"github.com/underlay/underlay/proxy/member"
)

const (
	// maxOrigins is the limit of the specification of pinning services.
	maxOrigins = 20
	// sampleSize is the number of blocks, from the top of a DAG, that show which members hold it.
	sampleSize = 256
)

// originFinder finds the members from which another node can fetch a DAG.
type originFinder struct {
	links    clusterLinks
	identify *link.Method[struct{}, identity]
}

// identity is the output of the command id.
type identity struct {
	Addresses []string `json:"Addresses"` // each ends with the node's ID
}

// origin is a member with blocks of a DAG.
type origin struct {
	member  peer.ID
	missing int            // blocks of the sample
	addrs   []ma.Multiaddr // of its node; nil if it has no block, or has not replied
}

func newOriginFinder(links clusterLinks) originFinder {
	return originFinder{links, link.NewMethod[struct{}, identity](links.blocks.peers,
		nodePath+"/api/v0/id", link.CallTimeout, nil)}
}

// find returns the members that have a whole sample of a DAG. The root alone proves little, because
// every read leaves it on a peer. If the blocks are spread, it returns all members with some.
func (f originFinder) find(ctx context.Context, root cid.Cid) ([]origin, error) {
	sample := f.sample(ctx, root)
	others, err := member.Others(ctx, f.links.blocks.peers)
	if err != nil {
		return nil, fmt.Errorf("find the holders of %s: %w", root, err)
	}
	found := syncs.Parallel(slices.Insert(others, 0, f.links.blocks.peers.ID()),
		func(id peer.ID) origin {
			o, err := f.describe(ctx, id, sample)
			if err != nil && ctx.Err() == nil {
				member.ReportMissing(ctx, id)
			}
			return o
		})
	found = slices.DeleteFunc(found, func(o origin) bool { return o.addrs == nil })
	slices.SortStableFunc(found, func(a, b origin) int { return cmp.Compare(a.missing, b.missing) })
	if len(found) > 0 && found[0].missing == 0 {
		found = slices.DeleteFunc(found, func(o origin) bool { return o.missing > 0 })
	}
	return found, ctx.Err()
}

// sample lists the first blocks of a DAG, level by level.
func (f originFinder) sample(ctx context.Context, root cid.Cid) []cid.Cid {
	sample := []cid.Cid{root}
	for i := 0; i < len(sample) && len(sample) < sampleSize; i++ {
		links, _ := f.links.GetLinks(ctx, sample[i]) // a service may accept a block that we cannot read
		for _, l := range links {
			if len(sample) < sampleSize && !slices.Contains(sample, l.Cid) {
				sample = append(sample, l.Cid)
			}
		}
	}
	return sample
}

func (f originFinder) describe(ctx context.Context, id peer.ID, sample []cid.Cid) (origin, error) {
	absent, err := f.links.blocks.missingOn(ctx, id, sample)
	if err != nil || len(absent) == len(sample) {
		return origin{}, err
	}
	node, err := f.identify.Call(ctx, id, struct{}{})
	o := origin{member: id, missing: len(absent)}
	for _, text := range node.Addresses {
		if addr, err := ma.NewMultiaddr(text); err == nil {
			o.addrs = append(o.addrs, addr)
		}
	}
	slices.SortStableFunc(o.addrs,
		func(a, b ma.Multiaddr) int { return cmp.Compare(addressRank(a), addressRank(b)) })
	return o, err
}

// addressRank is lowest for the addresses that a pinning service is most likely to reach.
func addressRank(addr ma.Multiaddr) int {
	switch {
	case manet.IsPublicAddr(addr):
		return 0
	case manet.IsIPLoopback(addr):
		return 2
	}
	return 1
}

// addressesOf takes addresses from all origins in turn, up to the limit.
func addressesOf(origins []origin) (addrs []ma.Multiaddr) {
	for round := range maxOrigins {
		for _, o := range origins {
			if round < len(o.addrs) && len(addrs) < maxOrigins {
				addrs = append(addrs, o.addrs[round])
			}
		}
	}
	return addrs
}
