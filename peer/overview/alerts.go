package overview

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/peer/pins/pinstatus"
)

// maxLogLag is how many log entries a peer may lag behind the others without an alert. In a busy
// cluster, peers always lag by a few.
const maxLogLag = 10_000

// alerts lists all problems, including those of the sections, the most severe first.
func (d draft) alerts(ofSections []api.Alert) []api.Alert {
	all := []api.Alert{}
	if d.Leader == "" {
		all = append(all, d.leaderAlert())
	}
	if d.Copies != nil && d.Copies.BelowMinimum > 0 {
		all = append(all, d.copiesAlert())
	}
	var otherSecret []string
	for _, p := range d.Peers {
		if len(p.Sick) > 0 {
			all = append(all, sickAlert(p))
			continue
		}
		if len(p.ReachedBy) > 0 {
			all = append(all, d.outOfReachAlert(p))
			continue
		}
		if !p.Answers() {
			all = append(all, d.downAlert(p))
			continue
		}
		all = append(all, d.alertsOf(p)...)
		if p.SecretDiffers {
			otherSecret = append(otherSecret, p.Label())
		}
	}
	if len(otherSecret) > 0 {
		all = append(all, api.Alert{Kind: api.AlertSecret,
			Text: "The secret in use differs from the settings of " + strings.Join(otherSecret, ", ") +
				". New peers and new backups need the secret in use.",
			Repair: "Copy it from cluster/secret in a peer's data directory to cluster.secret or its " +
				"file, and reload the peer. Keep a copy for your backups."})
	}
	all = append(all, slices.Concat(d.unfoundAlerts(), d.linkAlerts(), d.electionAlerts(),
		d.roomAlerts(), d.transferAlerts(), d.zoneAlerts(), d.spreadAlerts(), d.addsAlerts(),
		d.settingAlerts(), d.mismatchAlerts(), d.nameAlerts(), ofSections, d.purgeAlerts())...)
	if d.caution != "" {
		all = append(all, api.Alert{Kind: api.AlertVote,
			Text: strings.ToUpper(d.caution[:1]) + d.caution[1:] + "."})
	}
	rank := map[bool]int{true: 0, false: 1}
	slices.SortStableFunc(all, func(a, b api.Alert) int { return rank[a.Grave] - rank[b.Grave] })
	return all
}

// leaderAlert describes a cluster without a leader. A peer without a cluster gives the remedy in
// its own alert.
func (d draft) leaderAlert() api.Alert {
	a := api.Alert{Grave: true, Kind: api.AlertLeader,
		Text: "The cluster has no leader: nothing can be pinned or unpinned."}
	if !d.hasNoCluster() {
		a.Repair = "Start the peers that are down, or repair the network between them. If most of them " +
			"are lost for good, run \"underlay recover-majority\" on a remaining one."
	}
	return a
}

const coldDoubtRepair = "Repair the cold place first: its copies count again when it works. " +
	"Until then, remove no pin and replace no disk."

// copiesAlert describes the pins with fewer copies than their minimum.
func (d draft) copiesAlert() api.Alert {
	repair := "Replace no working disk until this ends. Start the peers that are down, make room " +
		"on the full ones, or add a peer. \"underlay pin ls --missing-copies\" lists the pins " +
		"that lack a copy."
	if pinstatus.IsColdInDoubt(d.Peers) {
		repair = coldDoubtRepair
	} else if d.Copies.Incomplete+d.Copies.Unproven > 0 && !human.IsLoneVolunteer(d.Overview) {
		repair += " If no node has a pin's content, upload it or remove the pin."
	}
	return api.Alert{Kind: api.AlertCopies, Repair: repair,
		Text: pinsHave(d.Copies.BelowMinimum) + " fewer copies than the minimum."}
}

// downAlert describes a peer that does not respond. It advises to wait only if the cluster will
// replace the peer by itself.
func (d draft) downAlert(p api.PeerOverview) api.Alert {
	a := api.Alert{Grave: true, Kind: api.AlertDown, Peer: p.ID, Since: p.Seen,
		Text: fmt.Sprintf("%s does not answer.", p.Label()),
		Repair: "Start it, or check its log and its network. If it is lost for good, remove it, so " +
			"that other peers take over its pins."}
	if p.Edge {
		a.Repair = "Start it, or check its log and its network. It is an edge, so no vote and no copy " +
			"is missing."
	}
	remove := "run \"underlay peers rm " + p.ID + "\"."
	switch {
	case slices.Contains(d.replaced, p.ID):
		a.Text = fmt.Sprintf("%s does not answer, but a new member seems to replace it.", p.Label())
		a.Repair = "If its disk was replaced, wait: the new member takes its place. Otherwise start " +
			"it, or " + remove
	case d.answeringAs(p.Name) > 0:
		a.Text = fmt.Sprintf("%s does not answer, but another member with that name does.", p.Label())
		a.Repair = "Start it. If its disk was replaced, or it is lost for good, " + remove
	}
	return a
}

// answeringAs counts the responding members with a name.
func (d draft) answeringAs(name string) (n int) {
	for _, p := range d.Peers {
		if name != "" && p.Name == name && p.Answers() {
			n++
		}
	}
	return n
}

// nameAlerts returns an alert for each name that several responding members have.
func (d draft) nameAlerts() (found []api.Alert) {
	for i, p := range d.Peers { // sorted by name
		if n := d.answeringAs(p.Name); n > 1 && (i == 0 || d.Peers[i-1].Name != p.Name) {
			found = append(found, api.Alert{Kind: api.AlertNames,
				Text: fmt.Sprintf("%d peers have the name %s, so the cluster may not recognize one that "+
					"returns with a new disk.", n, p.Name),
				Repair: "Give each host its own host name or setting \"name\", and restart the peers one " +
					"at a time."})
		}
	}
	return found
}

// alertsOf lists the problems of a peer that responds.
func (d draft) alertsOf(p api.PeerOverview) (found []api.Alert) {
	add := func(kind, repair, format string, args ...any) {
		found = append(found, api.Alert{Kind: kind, Peer: p.ID, Text: fmt.Sprintf(format, args...),
			Repair: repair})
	}
	if d.Leader != "" && p.Consensus.Leader == "" {
		add(api.AlertLeader, d.leaderlessRepair(p), "%s has no connection to the leader.", p.Label())
	}
	for _, text := range p.Apart {
		found = append(found, api.Alert{Grave: true, Kind: api.AlertSplit,
			Text: fmt.Sprintf("Peer %s: %s", p.Label(), text)})
	}
	if p.Waiting != "" && !p.Edge && !p.Consensus.Spare {
		add(api.AlertVote, "", "%s has no vote: %s.", p.Label(), p.Waiting)
	}
	found = slices.Concat(found, d.pinAlerts(p), d.diskAlerts(p), d.slowAlerts(p))
	if n := p.Disk.Damaged; n > 0 {
		where := "on its disk"
		if p.Cold != nil {
			where += " or in its cold packs"
		}
		add(api.AlertBlocks, "", "%s has %s %s, and is fetching copies from other peers.",
			p.Label(), human.Plural(int(n), "damaged block"), where)
	}
	addExpiryAlerts(p, add)
	found = slices.Concat(found, publicAlerts(p), trafficAlerts(p))
	if other := d.withSameNode(p); other != "" {
		add(api.AlertNodes, "Stop the peer that has the copy, delete ipfs/config in its data directory, "+
			"and start it again.", "%s runs the same IPFS node as %s, so adds can stall. One has a copy "+
			"of the other's ipfs directory.", p.Label(), other)
	} else if len(p.Unmet) > 0 {
		add(api.AlertNodes, "Open port 4001 between their machines, or set ipfs.Addresses.Announce to "+
			"addresses that the other peers reach. If one has a swarm.key, all need the same.",
			"The IPFS node of %s cannot connect to that of %s; blocks take the private network.",
			p.Label(), strings.Join(p.Unmet, ", "))
	}
	for _, dir := range p.SetAside {
		if strings.Contains(dir, api.ForeignMark) {
			add(api.AlertSetAside, "Save them or delete "+dir+".", "%s joined as a new member because "+
				"it held changes that the cluster has lost.", p.Label())
			continue
		}
		add(api.AlertSetAside, "Unless you have started it from a copy or a snapshot, check its disk. "+
			"Then delete "+dir+".", "%s joined as a new member because its consensus data was marked as "+
			"a copy, or was damaged.", p.Label())
	}
	if p.Behind > maxLogLag {
		add(api.AlertBehind, "", "%s is %d log entries behind.", p.Label(), p.Behind)
	}
	if queried, ok := d.Peer(d.Asked); ok && queried.Answers() && p.Version != queried.Version {
		add(api.AlertVersion, "Install the same version on all peers.",
			"%s runs version %s, but %s runs version %s.", p.Label(), p.Version, queried.Label(),
			queried.Version)
	}
	return found
}

// addExpiryAlerts adds an alert for each certificate of a peer that has expired or expires soon.
func addExpiryAlerts(p api.PeerOverview, add func(kind, repair, format string, args ...any)) {
	for _, c := range p.Expiring {
		repair := "Replace the file; the peer reads it without a restart."
		when := "has expired"
		if c.Use == api.CertGateway {
			repair = "Its renewal fails; \"underlay certs ls\" shows the reason."
		}
		if left := time.Until(c.End); left > 0 {
			when = "expires in " + human.Duration(left)
		}
		add(api.AlertExpiry, repair, "The certificate %s of %s %s.", c.Name, p.Label(), when)
	}
}
