package members

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus"
)

// Peers that were started alone have each founded a cluster, and raft cannot merge clusters. If
// their settings name each other later, a peer with an empty cluster joins the other cluster. A
// peer with content reports the split, and how an operator can resolve it.

// ErrJoinsOther ends Serve when this peer leaves its empty cluster for another one.
// peer.LeaveEmptyCluster then prepares it to join that cluster at the next Open.
var ErrJoinsOther = errors.New("this peer leaves its empty cluster and joins another one")

// clusterSplit describes the peers at the discovered addresses that are in another cluster than
// this peer.
type clusterSplit struct {
	// warnings has a message for the operator about each peer that is in another cluster.
	warnings []string
	// wrongCluster is set if this peer is its cluster's only member, and should join another cluster.
	wrongCluster bool
	// refusedSince is when neighbours began to refuse this peer's secret, or zero if none does.
	refusedSince time.Time
}

// refusalGrace is how long this peer waits before it reports neighbours that refuse its secret. A
// neighbour that is only starting or stopping is thus not reported.
const refusalGrace = 5 * time.Second

// clusterSize ranks two separate clusters, to decide whose peers should join the other one.
type clusterSize struct {
	members int
	vacant  bool
	pins    uint64
	// first is the lowest ID among the cluster's members. It breaks a tie.
	first peer.ID
}

func sizeOf(h Hello) clusterSize {
	s := clusterSize{members: len(h.Members), vacant: h.Vacant, pins: h.Pins}
	if len(h.Members) > 0 {
		s.first = slices.Min(h.Members)
	}
	return s
}

// shouldJoin reports whether the peers of this cluster should join the other one. Both clusters
// reach the same decision if they know each other's current size.
func (s clusterSize) shouldJoin(other clusterSize) bool {
	if s.vacant != other.vacant && s.members == other.members {
		return s.vacant
	}
	return cmp.Or(cmp.Compare(s.members, other.members), cmp.Compare(s.pins, other.pins),
		cmp.Compare(other.first, s.first)) < 0
}

// foreignNeighbours returns the neighbours that are in another cluster than the given members, and
// those with another secret. The latter may be at a member's address, as after a new installation.
func (d *discoverer) foreignNeighbours(members []peer.ID) (others, refusing []neighbour) {
	all, _ := d.neighbours()
	for _, n := range all {
		switch {
		case n.otherSecret:
			refusing = append(refusing, n)
		case n.id == d.o.Host.ID(), slices.Contains(members, n.id):
		case n.err == nil && len(n.hello.Members) > 0 && !sameCluster(members, n.hello.Members):
			others = append(others, n)
		}
	}
	return others, refusing
}

// countPins returns the number of pins in the cluster. vacant is set if this peer is the only
// member, and could leave the cluster without losing data.
func countPins(ctx context.Context, c *consensus.Consensus) (pins uint64, vacant bool) {
	// If the pins cannot be counted, their number is reported as 0.
	pins, _ = c.Len(ctx)
	return pins, c.CaughtUp() && c.CheckEmpty(ctx) == nil
}

// checkSplit looks for neighbours in other clusters, and stores the result for SplitWarnings and
// CheckWrongCluster. It returns ErrJoinsOther if this peer should leave its empty cluster and join
// one of them, or start over with the new secret in its settings.
func (j *Joiner) checkSplit(ctx context.Context, members []peer.ID) error {
	if len(members) == 0 || !j.o.Consensus.CaughtUp() {
		j.split.Store(&clusterSplit{})
		return nil
	}
	if j.o.Secrets.Spare() != nil && !j.o.KeepEmptyCluster && j.o.Consensus.CheckEmpty(ctx) == nil {
		j.o.Logger.Info("this cluster is empty; starting over with the new cluster.secret")
		return ErrJoinsOther
	}
	others, refusing := j.discoverer.foreignNeighbours(members)
	latest := clusterSplit{refusedSince: j.split.Load().refusedSince}
	own := clusterSize{members: len(members), first: slices.Min(members)}
	if len(others) > 0 {
		own.pins, own.vacant = countPins(ctx, j.o.Consensus)
	}
	for _, other := range others {
		shouldJoin := own.shouldJoin(sizeOf(other.hello))
		if shouldJoin && own.vacant && other.hello.HasLeader && !j.o.KeepEmptyCluster {
			j.o.Logger.Info("this cluster is empty; joining another peer's cluster instead", "peer",
				other.hello.Name, "addr", other.addr)
			return ErrJoinsOther
		}
		latest.wrongCluster = latest.wrongCluster || shouldJoin && len(members) == 1
		latest.warnings = append(latest.warnings, j.explainSplit(other, shouldJoin))
	}
	switch {
	case len(refusing) == 0:
		latest.refusedSince = time.Time{}
	case latest.refusedSince.IsZero():
		latest.refusedSince = time.Now()
	case time.Since(latest.refusedSince) > refusalGrace:
		latest.warnings = append(latest.warnings, describeOtherSecrets(refusing)+".")
	}
	if !slices.Equal(latest.warnings, j.split.Load().warnings) {
		for _, text := range latest.warnings {
			j.o.Logger.Warn("a configured peer is not in this cluster", "why", text)
		}
	}
	j.split.Store(&latest)
	return nil
}

// explainSplit describes how an operator can merge the two clusters.
func (j *Joiner) explainSplit(other neighbour, shouldJoin bool) string {
	text := fmt.Sprintf("%s at %s is in another cluster with the same secret.",
		cmp.Or(other.hello.Name, other.id.String()), other.addr)
	if !shouldJoin {
		return text + " Its own status says how it joins this one."
	}
	return text + fmt.Sprintf(" To join that one, copy the pins (underlay pin ls --json | underlay "+
		"--api URL-OF-%s pin add -), stop this peer, rename %s and start it again.",
		strings.ToUpper(cmp.Or(other.hello.Name, "it")), j.o.Dir)
}

// SplitWarnings returns messages for the operator about peers that cannot be in this peer's
// cluster: neighbours in another cluster or with another secret, rejected peers, a clone of
// this peer, and this peer itself until it has a cluster.
func (j *Joiner) SplitWarnings() []string {
	texts := slices.Clip(j.split.Load().warnings)
	if why := j.o.Exclusion.Reason(); why != nil && !j.o.Consensus.HasState() {
		texts = append(texts, why.Error()+".")
	}
	for _, reason := range j.contacts.recentRejections() {
		texts = append(texts, reason.Error()+".")
	}
	if clone := j.contacts.get(j.o.Host.ID()).clone.notice(); clone != nil {
		texts = append(texts, fmt.Sprintf("another peer with its identity, at %s, was "+
			"refused. A data directory and its copy must not be used by two peers: keep the refused one "+
			"stopped.", clone.At))
	}
	return texts
}

// CheckWrongCluster returns an error if this peer is alone and should join another cluster.
func (j *Joiner) CheckWrongCluster() error {
	if latest := j.split.Load(); latest.wrongCluster {
		return errors.New("this peer is in a cluster of its own: " + latest.warnings[0])
	}
	return nil
}
