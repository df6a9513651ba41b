package overview

import (
	"fmt"
	"maps"
	"slices"

	"github.com/underlay/underlay/api"
)

// spreadAlerts returns an alert if the loss of one node or zone would take the majority of the
// voters. The peers' tags name both. Waiting may never end this alert, so it enters neither the
// caution nor the margin.
func (d draft) spreadAlerts() []api.Alert {
	voters, _ := d.votes()
	if voters < 3 { // the summary says that no peer may fail
		return nil
	}
	for _, tag := range []string{"node", "zone"} {
		counts := d.votersByTag(tag)
		for _, place := range slices.Sorted(maps.Keys(counts)) {
			if 2*counts[place] < voters {
				continue
			}
			repair := "Spread the peers so that each " + tag + " has fewer than half of the voters."
			if tag == "zone" && len(counts) >= 3 { // the leader chooses voters by zone, but not by node
				repair += " Or set cluster.voters to 3."
			}
			return []api.Alert{{Kind: api.AlertSpread, Repair: repair,
				Text: fmt.Sprintf("If %s %s fails, nothing can be changed: it has %d of the %d voters.",
					tag, place, counts[place], voters)}}
		}
	}
	return nil
}

// votersByTag counts the voters by their value of a tag. It leaves out those without one.
func (d draft) votersByTag(tag string) map[string]int {
	counts := make(map[string]int)
	for _, p := range d.Peers {
		if value := p.Tags[tag]; value != "" && p.Consensus.Voter {
			counts[value]++
		}
	}
	return counts
}
