package members

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/peer/link"
)

// errWaiting reports a peer that is not in a cluster yet.
var errWaiting = httperr.WithCode(api.CodeNotMember, fmt.Errorf("%w yet", consensus.ErrNotMember))

// founders returns the sorted first members of a new cluster, chosen among this peer and its
// neighbours. While too few neighbours have sent a hello, or one has cluster data, the error says
// why this peer waits. The error is link.ErrSecretDiffers if no neighbour accepts the secret.
func (o Options) founders(all []neighbour) ([]peer.ID, error) {
	self := o.Host.ID()
	ids := []peer.ID{self}
	edges := map[peer.ID]bool{self: o.Edge}
	var silent []neighbour
	var refused error
	// The number of first members is certain if Options.Expect sets it. Otherwise it is derived from
	// the discovered addresses, and is certain once one of them is known to lead to this peer.
	countIsCertain := o.Expect > 0
	for _, n := range all {
		switch {
		case n.id == self:
			countIsCertain = true
		// Do not found a cluster, because a neighbour of an incompatible release may already have one.
		case errors.Is(n.err, errRelease):
			return nil, fmt.Errorf("%w: %w", errWaiting, n.err)
		case n.hello.Node == "":
			silent = append(silent, n)
			if errors.Is(n.err, link.ErrSecretDiffers) {
				refused = fmt.Errorf("peer at %s: %w", n.addr, n.err)
			}
		case n.hello.HasLeader && slices.Contains(n.hello.Members, self):
			return nil, fmt.Errorf("%w: waiting for the log from the leader of %s", errWaiting, n.addr)
		case n.hello.HasState:
			return nil, fmt.Errorf("%w: waiting for the cluster of %s to find a leader and admit this "+
				"peer; it needs \"underlay recover-majority\" only if most of its members have lost "+
				"their data (see docs/operate/repair.md)", errWaiting, n.addr)
		case !n.hello.OnlyJoins:
			ids = append(ids, n.id)
			edges[n.id] = n.hello.Capacity.Edge
		}
	}
	slices.Sort(ids)
	ids = slices.Compact(ids)
	expect := o.Expect
	if expect == 0 {
		expect = len(ids) + len(silent)
	}
	switch {
	case len(ids) >= expect && expect != NeverFound:
		return firstMembers(ids, edges, expect)
	case refused != nil && len(ids) == 1:
		return nil, refused
	case expect == NeverFound:
		return nil, fmt.Errorf("%w: waiting for a cluster to join, because cluster.bootstrap_expect "+
			"is -1%s", errWaiting, describeSilent(silent))
	case !countIsCertain && !triedAll(self, all):
		return nil, fmt.Errorf("%w: trying the addresses of cluster.peers", errWaiting)
	}
	err := fmt.Errorf("%w: waiting for %d peers, have %d%s", errWaiting, expect, len(ids),
		describeSilent(silent))
	if !countIsCertain {
		err = fmt.Errorf("%w; this peer counts as one more, because it answers at no address of "+
			"cluster.peers; if one is its own, check cluster.listen, the firewall and the forwarded port, "+
			"and give all peers the same list, or set cluster.bootstrap_expect", err)
	}
	return nil, err
}

// firstMembers chooses n of the sorted peers, with as few edges as possible. An edge among them
// votes until the first leader demotes it.
func firstMembers(ids []peer.ID, edges map[peer.ID]bool, n int) ([]peer.ID, error) {
	chosen := slices.DeleteFunc(slices.Clone(ids), func(id peer.ID) bool { return edges[id] })
	if len(chosen) == 0 {
		return nil, fmt.Errorf("%w: waiting for a peer that is not an edge, because edges cannot found "+
			"a cluster; see cluster.edge and cluster.peers", errWaiting)
	}
	for _, id := range ids {
		if edges[id] {
			chosen = append(chosen, id)
		}
	}
	return slices.Sorted(slices.Values(chosen[:n])), nil
}

// describeSilent names the neighbours without a hello, except those that have answered with another
// secret. Joiner.explainWait names those.
func describeSilent(silent []neighbour) string {
	var addrs []string
	for _, n := range silent {
		if !n.otherSecret {
			addrs = append(addrs, n.addr)
		}
	}
	if len(addrs) == 0 {
		return ""
	}
	return "; no answer from " + strings.Join(addrs, ", ")
}
