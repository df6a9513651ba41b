package overview

import (
	"cmp"
	"context"
	"strings"

	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/peer/pins/placement"
)

// cautionPrefix begins every warning against replacing a disk.
const cautionPrefix = "do not replace another disk yet: "

// Caution returns the reason why no disk may be replaced now, or an empty string. It waits for
// other peers for half a second at most. While they need longer, the caution stays unless an
// overview has just counted the copies: a late member may be frozen.
//
// A peer cannot count the copies on a member that it cannot reach, and its caution would never end.
// It then calls a member that reaches all others.
func (c *Collector) Caution(ctx context.Context) string {
	ctx, cancel := context.WithTimeout(ctx, countTimeout)
	defer cancel()
	if id := c.self.Topology(ctx).BetterObserver(c.peers.ID()); id != "" {
		if caution, err := c.cautions.Call(ctx, id, struct{}{}); err == nil {
			return caution
		}
	}
	return c.ownCaution(ctx)
}

// ownCaution is Caution, computed from only the members that this peer reaches.
func (c *Collector) ownCaution(ctx context.Context) string {
	caution := c.self.Caution(ctx)
	risks := strings.Join(c.lastCopies(ctx), ", ")
	switch {
	case risks == "":
		return caution
	case caution == "":
		return cautionPrefix + risks
	}
	return caution + ", " + risks
}

// lastCopies describes the members whose disks have the last copy of a pin. It ignores a cluster of
// one peer, and pins that ask for one copy, because waiting would never give them a second copy.
func (c *Collector) lastCopies(ctx context.Context) (risks []string) {
	const unknown = "the copies of the pins are not counted yet"
	if len(c.counter.pins.Totals().Groups) == 0 {
		return nil
	}
	cluster, err := c.self.Cluster(ctx)
	if err != nil {
		return []string{unknown}
	}
	if len(cluster.Members) < 2 {
		return nil
	}
	found := c.counter.count(ctx, statesOf(cluster, isHealthy))
	if found == nil {
		return []string{unknown}
	}
	// If the names cannot be read, the members are named by their IDs.
	names, _ := c.peers.MemberNames(ctx)
	for _, m := range cluster.Members {
		name, last := cmp.Or(names[m.ID], m.ID.String()), found.soleCopies[m.ID.String()]
		switch {
		case last == 0:
		case isHealthy(m):
			risks = append(risks, "no peer but "+name+" has a copy of "+human.Plural(last, "pin"))
		default:
			risks = append(risks, name+" may have the only copy of "+human.Plural(last, "pin"))
		}
	}
	return risks
}

func isHealthy(m placement.Member) bool { return m.Presence == placement.Alive && !m.Sick }

func statesOf(cluster placement.Cluster,
	reachable func(placement.Member) bool) (states []memberState) {
	for _, m := range cluster.Members {
		states = append(states, memberState{id: m.ID, reachable: reachable(m), edge: m.Edge})
	}
	return states
}
