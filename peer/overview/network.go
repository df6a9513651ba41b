package overview

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/peer/members/topology"
)

// minStepDowns is the number of recent leadership timeouts that raises an alert.
const minStepDowns = 5

// linkRepair is the remedy for running members that cannot reach each other.
const linkRepair = "One member of each pair must be able to dial the other. Open or forward the " +
	"port of cluster.listen, and set cluster.announce to the address that the others can dial. A " +
	"VPN works too."

// addTopology marks a member if only other peers reach it, or if writes depend on it.
func (d *draft) addTopology() {
	queried := d.row(d.Asked)
	for i := range d.Peers {
		p := &d.Peers[i]
		row := d.row(p.ID)
		p.Essential = d.topology.IsEssential(row)
		if !p.Answers() && d.topology.Disconnected(queried, row) {
			for _, m := range d.topology.ReachedBy(row) {
				p.ReachedBy = append(p.ReachedBy, m.ID.String())
			}
		}
	}
}

// row returns a member's row of the topology, or an empty one.
func (d draft) row(id string) topology.Member {
	for _, m := range d.topology {
		if m.ID.String() == id {
			return m
		}
	}
	return topology.Member{}
}

// outOfReachAlert describes a member that answers other peers, but not the queried one.
func (d draft) outOfReachAlert(p api.PeerOverview) api.Alert {
	var others []string
	for _, m := range d.Peers {
		if slices.Contains(p.ReachedBy, m.ID) {
			others = append(others, m.Label())
		}
	}
	return api.Alert{Kind: api.AlertLinks, Peer: p.ID,
		Text:   fmt.Sprintf("%s is running, but this peer does not know its state.", p.Label()),
		Repair: "Run \"underlay status\" on a peer that reaches it: " + strings.Join(others, ", ") + "."}
}

// linkAlerts describes the pairs of members that cannot reach each other, and the consequences.
// Waiting does not end them, so they never enter the caution or the margin of voters.
func (d draft) linkAlerts() (all []api.Alert) {
	var rows topology.Table
	for _, p := range d.Peers {
		row := d.row(p.ID)
		for i, earlier := range rows {
			if d.topology.Disconnected(earlier, row) {
				all = append(all, api.Alert{Kind: api.AlertLinks, Repair: linkRepair,
					Text: fmt.Sprintf("%s and %s cannot reach each other.", d.Peers[i].Label(), p.Label())})
			}
		}
		rows = append(rows, row)
	}
	for _, p := range d.Peers {
		if p.Essential {
			all = append(all, api.Alert{Kind: api.AlertLinks, Peer: p.ID, Repair: linkRepair,
				Text: fmt.Sprintf("The loss of %s stops writes, because no other voter would reach a "+
					"majority.", p.Label())})
		}
	}
	return all
}

// leaderlessRepair returns the remedy for a member that has no connection to the leader.
func (d draft) leaderlessRepair(p api.PeerOverview) string {
	const check = "Check the network between it and the leader"
	for _, m := range d.topology.BetterLeaders(d.row(d.Leader).ID) {
		if better, found := d.Peer(m.ID.String()); found && m.Reaches(d.row(p.ID)) {
			return fmt.Sprintf("%s, or run \"underlay peers lead %[2]s\" on %[2]s.", check,
				better.Label())
		}
	}
	return check + "."
}

// electionAlerts warns if leaders keep stepping down after heartbeat timeouts.
func (d draft) electionAlerts() []api.Alert {
	stepDowns := 0
	for _, p := range d.Peers {
		if d.At.Sub(p.Seen) < consensus.StepDownWindow {
			stepDowns += p.Consensus.StepDowns
		}
	}
	if stepDowns < minStepDowns {
		return nil
	}
	text := fmt.Sprintf("Late heartbeats have caused %d elections in the last %.0f minutes.",
		stepDowns, consensus.StepDownWindow.Minutes())
	if slowest := d.topology.SlowestRoundTrip().Round(time.Millisecond); slowest > 0 {
		text += fmt.Sprintf(" Round trips between the voters take up to %s.", slowest)
	}
	return []api.Alert{{Kind: api.AlertElections, Text: text,
		Repair: "If the network is slow or loses packets, raise cluster.heartbeat on all peers, such " +
			"as from 1s to 5s, and restart them one by one. Otherwise check their load and their disks."}}
}

// publicTimeout is how long a peer may take after its start to connect to the public network.
const publicTimeout = 30 * time.Second

// publicAlerts lists the problems of a peer with the public IPFS network.
func publicAlerts(p api.PeerOverview) []api.Alert {
	switch v := p.Public; {
	case v == nil:
	case v.Known == 0 && time.Since(p.Started) > publicTimeout:
		return []api.Alert{{Kind: api.AlertPublic, Peer: p.ID,
			Text: fmt.Sprintf("%s knows no node of the public IPFS network, so neither finds the "+
				"content of the other.", p.Label()),
			Repair: "Allow connections from its machine to the internet, on TCP and UDP. If the " +
				"bootstrappers are gone, name a working node in ipfs.Bootstrap or with \"ipfs bootstrap " +
				"add\"; \"underlay peers bootstrap\" prints the nodes of another cluster."}}
	case v.Known > 0 && v.Check != nil && v.Check.Failure != "":
		return []api.Alert{{Kind: api.AlertUnfetchable, Peer: p.ID,
			Text: fmt.Sprintf("According to %s, strangers cannot fetch %s.", p.Label(), v.Check.Failure),
			Repair: "Its log names the content, and \"underlay check\" shows each step. Set " +
				"public_network to false if the cluster need not be public."}}
	}
	return nil
}
