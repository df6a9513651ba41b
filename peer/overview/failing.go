package overview

import (
	"fmt"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/peer/pins/pinstatus"
)

// A pin fails either because of one peer, or because no peer finds its content. The first kind has
// an alert for that peer, and the second one alert for the cluster.

const failureReasons = "\"underlay pin ls --status=error\" has the reasons."

// ownFailures returns the number of a peer's failing pins that missing content does not explain:
// another peer has them, or the peer reports another cause. That is all of them without a count.
func (d draft) ownFailures(p api.PeerOverview) int {
	if d.count == nil {
		return p.Pins.Failed
	}
	return max(p.Pins.Faulty, p.Pins.Failed-d.count.unfoundOn[p.ID])
}

// pinAlerts returns an alert if pins fail because of p.
func (d draft) pinAlerts(p api.PeerOverview) []api.Alert {
	pins := d.ownFailures(p)
	if pins == 0 {
		return nil
	}
	repair := failureReasons
	if len(d.diskAlerts(p)) > 0 {
		repair += " If the disk is full, make room or " + d.storeLessAdvice() + "."
	}
	return []api.Alert{{Kind: api.AlertPins, Peer: p.ID, Repair: repair,
		Text: fmt.Sprintf("%s is missing %s; retrying.", p.Label(), human.Plural(pins, "pin"))}}
}

// unfoundAlerts returns an alert if pins fail because no peer finds their content.
func (d draft) unfoundAlerts() []api.Alert {
	failures := 0
	for _, p := range d.Peers {
		if p.Answers() {
			failures += p.Pins.Failed - d.ownFailures(p)
		}
	}
	if failures <= 0 || d.count.unfound == 0 {
		return nil
	}
	text := "The peers cannot find the content of " +
		human.Plural(min(failures, d.count.unfound), "pin") + "; retrying."
	if !human.IsPublic(d.Overview) {
		text += " They do not search the public IPFS network, because public_network is false."
	}
	var repair string
	switch {
	case pinstatus.IsColdInDoubt(d.Peers):
		repair = coldDoubtRepair
	case d.count.Copies.Away > d.count.Copies.Unproven:
		repair = "Start the peers that are down, upload the content, or add a source for it."
	case human.IsLoneVolunteer(d.Overview):
		repair = "The mirror's source may no longer have the content."
	default:
		repair = "Upload the content, add a source for it, or unpin it."
	}
	return []api.Alert{{Kind: api.AlertPins, Text: text, Repair: failureReasons + " " + repair}}
}
