package overview

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/human"
)

// transferAlerts returns alerts for the pins and drains for which the leader finds no suitable
// holder.
func (d draft) transferAlerts() (found []api.Alert) {
	t := d.Transfers
	if t == nil {
		return nil
	}
	if t.Unplaced > 0 {
		found = append(found, api.Alert{Kind: api.AlertUnplaced,
			Text:   pinsHave(t.Unplaced) + " too few holders, and no other peer can take a copy.",
			Repair: "Add a peer, make room on one, or lower the number of copies."})
	}
	if t.Crowded > 0 {
		found = append(found, api.Alert{Kind: api.AlertZones,
			Text: pinsHave(t.Crowded) + " several copies in one zone, because the peers in other zones " +
				"have no room or do not answer.",
			Repair: "Make room in the other zones, or add a peer there. The copies then move by " +
				"themselves."})
	}
	for _, drain := range t.Drains {
		if why := human.DrainObstacle(drain); why != "" {
			p, _ := d.Peer(drain.Peer)
			found = append(found, api.Alert{Kind: api.AlertDrain, Peer: drain.Peer,
				Text: fmt.Sprintf("The drain of %s cannot finish: %s.", p.Label(), why),
				Repair: "Add a peer or make room, and it goes on by itself. \"underlay peers drain " +
					"--cancel " + drain.Peer + "\" ends it."})
		}
	}
	return found
}

// addsAlerts returns an alert if adds need every peer, or more peers than answer. Waiting may never
// end that, so it must enter neither the caution nor the margin: rolling updates wait for those.
func (d draft) addsAlerts() []api.Alert {
	scope, risk := "With the default number of copies", human.AddsAtRisk(d.Overview, d.copies.Min)
	if risk == "" {
		scope, risk = "For resources with their own number of copies",
			human.AddsAtRisk(d.Overview, d.ownMinimum)
	}
	if risk == "" || d.Leader == "" {
		return nil
	}
	repair := "Add a peer, or give \"underlay copies\" a range with a lower minimum, or \"all\"."
	if d.Answering() < len(d.Peers) {
		repair = "Start the peers that are down, or lower the minimum with \"underlay copies\"."
	}
	return []api.Alert{{Kind: api.AlertAdds, Text: scope + ", " + risk + ".", Repair: repair}}
}

// placesPins reports whether pins are assigned to chosen holders, and not all stored on every peer.
func (d draft) placesPins() bool {
	return d.sharesStorage() || slices.ContainsFunc(d.Peers, func(p api.PeerOverview) bool {
		return p.Counts != nil && p.Counts.Assigned > 0
	})
}

// zoneAlerts returns alerts if the copies of a pin may end up in one zone: some peers have no zone
// tag, or only one of several zones takes pins.
func (d draft) zoneAlerts() (found []api.Alert) {
	if !d.placesPins() || d.copies.Max == 1 {
		return nil
	}
	zones, open := make(map[string]bool), make(map[string]bool)
	var untagged []string
	for _, p := range d.Peers {
		zone := p.Tags["zone"]
		takesPins := p.Answers() && !p.Draining
		switch {
		case p.Edge:
		case zone == "" && takesPins:
			untagged = append(untagged, p.Label())
		case zone != "":
			zones[zone] = true
			if takesPins {
				open[zone] = true
			}
		}
	}
	if len(zones) > 0 && len(untagged) > 0 {
		found = append(found, api.Alert{Kind: api.AlertZones,
			Text: "Copies may share a zone, because some peers have no zone tag: " +
				strings.Join(untagged, ", ") + ".",
			Repair: "Set a zone in their cluster.tags, and restart them."})
	}
	if len(zones) > 1 && len(open) == 1 && len(untagged) == 0 {
		found = append(found, api.Alert{Kind: api.AlertZones,
			Text: fmt.Sprintf("Only peers in zone %s take pins, so new copies share that zone.",
				slices.Collect(maps.Keys(open))[0]),
			Repair: "Start the peers of another zone, end their drains, or add a peer there."})
	}
	return found
}
