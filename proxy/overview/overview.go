package overview

import (
	"cmp"
	"slices"
	"strings"

	wire "github.com/underlay/underlay/api"
)

// draft is an unfinished overview.
type draft struct {
	wire.Overview
	caution string // why no disk may be replaced now
}

// complete derives the other fields from the reports of the peers.
func (o *draft) complete() {
	slices.SortFunc(o.Peers, func(a, b wire.PeerOverview) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.ID, b.ID))
	})
	var furthest uint64
	for _, p := range o.Peers {
		if !p.Answers() {
			continue
		}
		furthest = max(furthest, p.Consensus.Applied)
		// An isolated peer may report a former leader. The latest term is right.
		if p.Consensus.Term > o.Term || p.Consensus.Term == o.Term && o.Leader == "" {
			o.Leader, o.Term = p.Consensus.Leader, p.Consensus.Term
		}
		o.Pins = max(o.Pins, p.Pins.Total)
	}
	leader, _ := o.Peer(o.Leader)
	for i := range o.Peers {
		p := &o.Peers[i]
		p.Behind = furthest - min(furthest, p.Consensus.Applied)
		p.Waiting = leader.Consensus.Waiting[p.ID]
	}
	o.Alerts = o.alerts()
	o.Verdict = o.verdict()
}

// reach returns the IDs of the reachable peers.
func (o draft) reach() string {
	var ids []string
	for _, p := range o.Peers {
		if p.Answers() {
			ids = append(ids, p.ID)
		}
	}
	return strings.Join(ids, " ")
}
