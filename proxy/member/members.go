// Package member lets the private APIs respond for the whole cluster. It forwards requests that
// name a peer or belong to the agreed member, and reports the peers that are missing from a
// response.
//
// Members trust each other. The peer that a client connects to authorizes its requests.
//
// Start reading at [NewRouter]. Package link implements the calls between members.
package member

import (
	"context"
	"maps"
	"slices"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/peer/link"
)

// Routes of the REST API that a peer also serves to other members.
const (
	ConsensusPath = "/health/consensus"
	VerifyPath    = "/ipfs/verify"
)

// All lists the members: this peer first, then the others by ID.
func All(ctx context.Context, peers link.Members) ([]peer.ID, error) {
	names, err := peers.MemberNames(ctx)
	if err != nil {
		return nil, err
	}
	delete(names, peers.ID())
	return append([]peer.ID{peers.ID()}, slices.Sorted(maps.Keys(names))...), nil
}

// Others lists the other members, except those that the request of ctx has found unreachable.
func Others(ctx context.Context, peers link.Members) ([]peer.ID, error) {
	ids, err := All(ctx, peers)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(ids[1:], func(id peer.ID) bool { return isMissing(ctx, id) }), nil
}
