package overview

import (
	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/peer/pins/pinstatus"
)

// count sums up the status of all pins on all members. It is not modified once counting has
// finished.
type count struct {
	pinstatus.Tally
	// peers has the figures of each member, by its ID.
	peers map[string]*api.PeerCounts
	// byCopies is a histogram: byCopies[n] is the number of stored pins with n reachable copies.
	byCopies map[int]int
	// soleCopies counts, by member ID, the pins that ask for several copies but are stored only on
	// that member, or may be if it is unreachable. New pins that other holders are still fetching are
	// left out, because a busy cluster always has some.
	soleCopies map[string]int
	// unfound counts the pins that no reachable holder has, and that one has failed to fetch.
	// unfoundOn counts them by the IDs of the members that have failed.
	unfound   int
	unfoundOn map[string]int
}

func newCount() *count {
	return &count{peers: make(map[string]*api.PeerCounts), byCopies: make(map[int]int),
		soleCopies: make(map[string]int), unfoundOn: make(map[string]int)}
}

// add counts the given number of pins, which all have the status s. A negative number subtracts
// them. The evidence matters only if a reachable holder lacks the pins.
func (c *count) add(s pinstatus.Status, known evidence, pins int) {
	sum := s.Summary()
	c.Add(sum, pins)
	c.addCopies(sum, known, pins)
	c.addUnfound(s, sum, pins)
	held := sum.Held()
	for id, info := range s.PeerMap {
		if c.peers[id] == nil {
			c.peers[id] = &api.PeerCounts{ByStatus: make(map[string]int)}
		}
		p := c.peers[id]
		addTo(p.ByStatus, info.Status.String(), pins)
		if sum.Sharded || info.Status == clusterapi.TrackerStatusRemote {
			continue
		}
		if len(s.Allocations) > 0 {
			p.Assigned += pins
		}
		if held == 1 && info.Status == clusterapi.TrackerStatusPinned ||
			held == 0 && info.Status == clusterapi.TrackerStatusClusterError {
			p.Last += pins
			arriving := sum.New && len(sum.Holders) > 1
			if sum.Minimum != 1 && !arriving {
				addTo(c.soleCopies, id, pins)
			}
		}
	}
}

// addUnfound adds pins to the unfound ones, if they are.
func (c *count) addUnfound(s pinstatus.Status, sum pinstatus.Summary, pins int) {
	if !isLacked(sum) {
		return
	}
	failed := false
	for id, info := range s.PeerMap {
		if info.Status == clusterapi.TrackerStatusPinError {
			addTo(c.unfoundOn, id, pins)
			failed = true
		}
	}
	if failed {
		c.unfound += pins
	}
}

// evidence says whether the content of a pin without a reachable copy is known to have existed.
type evidence uint8

const (
	noEvidence evidence = iota // it may have been whole, if it arrived after the pin's commit
	seen                       // the pin has a size
	onNoMember                 // it has none, and a holder has asked all members for a block in vain
)

// evidenceOf returns the evidence about a pin. reported says that a backlog has it as on no member.
func evidenceOf(e pinset.Entry, reported bool) evidence {
	switch {
	case e.Bytes > 0:
		return seen
	case reported:
		return onNoMember
	}
	return noEvidence
}

// isLacked reports whether a pin has reachable holders, none of which has a copy.
func isLacked(sum pinstatus.Summary) bool { return len(sum.Holders) > 0 && sum.Held() == 0 }

// addCopies adds pins to the histogram of copies. It leaves out pins that may never have been
// found, because some clusters always have them, and no further loss would harm them. That needs a
// report from every holder: without evidence, an absent one is taken to have the last copy.
func (c *count) addCopies(sum pinstatus.Summary, known evidence, pins int) {
	switch {
	case len(sum.Holders)+sum.Away == 0:
	case !isLacked(sum):
		addTo(c.byCopies, sum.Held(), pins)
	case sum.Away > 0 && known == onNoMember:
		c.Copies.Unproven += pins
	case sum.Away > 0 || known == seen:
		addTo(c.byCopies, 0, pins)
		if sum.Away == 0 && sum.State() == pinstatus.Failed {
			c.Copies.Lost += pins
		}
	}
}

// addTo adds to the number at a map's key, and deletes the key if the sum is zero.
func addTo[K comparable](numbers map[K]int, key K, more int) {
	numbers[key] += more
	if numbers[key] == 0 {
		delete(numbers, key)
	}
}

// of returns the counts of the member with this ID.
func (c *count) of(id string) *api.PeerCounts {
	if p := c.peers[id]; p != nil {
		return p
	}
	return &api.PeerCounts{ByStatus: map[string]int{}}
}

// fewestCopies returns the lowest number of reachable copies that any stored pin has, capped at
// limit.
func (c *count) fewestCopies(limit int) int {
	for copies := range c.byCopies {
		limit = min(limit, copies)
	}
	return limit
}
