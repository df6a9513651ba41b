package meter

import (
	"cmp"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/peer/pins/mover"
)

// WatchCluster adds the state of the whole cluster. Only the leader reports it: overview returns
// the zero value elsewhere. It may be called once.
func (m *Meter) WatchCluster(overview func() api.Overview, moved func() mover.Totals) {
	m.Registry.MustRegister(collector(func(to sink) {
		o := overview()
		to.copies(o)
		to.memberKinds(o)
		to.transfers(*cmp.Or(o.Transfers, &api.Transfers{}), moved())
		to.alerts(o.Alerts)
	}))
}

// onLeader ends the help of a series that is 0 on other peers.
const onLeader = " On the leader; 0 on other peers."

func (to sink) copies(o api.Overview) {
	copies := cmp.Or(o.Copies, &api.Copies{})
	to.gauge("underlay_pins_below_minimum", float64(copies.BelowMinimum),
		"Pins with fewer copies than their minimum."+onLeader)
	to.gauge("underlay_peers_may_lose", float64(cmp.Or(o.MayLose, &api.Margin{Peers: -1}).Peers),
		"Peers that may be lost right now without stopping changes or losing content. On the "+
			"leader; -1 on other peers, and while it is unknown.")
	room := cmp.Or(o.Room, &api.Room{})
	to.gauge("underlay_cluster_room_bytes", float64(room.Free),
		"New content that fits into the cluster with the default number of copies."+onLeader)
	to.gauge("underlay_cluster_size_bytes", float64(room.Size),
		"Content that fits into the empty cluster with the default number of copies."+onLeader)
	to.flag("underlay_cluster_shares_storage", room.Copies.Max > 0,
		"1 if new pins are on some peers only, else 0."+onLeader)
}

func (to sink) memberKinds(o api.Overview) {
	kinds := map[string]int{"edge": 0, "spare": 0, "draining": 0}
	zones := make(map[string]bool)
	for _, p := range o.Peers {
		if p.Draining {
			kinds["draining"]++
		}
		if p.Edge {
			kinds["edge"]++
		} else if p.Consensus.Spare {
			kinds["spare"]++
		}
		if zone := p.Tags["zone"]; zone != "" && p.Answers() && !p.Edge && !p.Draining {
			zones[zone] = true
		}
	}
	for kind, n := range kinds {
		to.gauge("underlay_cluster_members", float64(n),
			"Edges, other members that need no vote, and draining members."+onLeader, "kind", kind)
	}
	to.gauge("underlay_cluster_zones", float64(len(zones)),
		"Zones with a member that takes pins."+onLeader)
}

func (to sink) transfers(t api.Transfers, moved mover.Totals) {
	const changes = "Changes of a pin's holders that this peer has made as the leader, by outcome."
	to.gauge("underlay_transfer_remaining_pins", float64(t.Pins),
		"Pins whose holders are still to change."+onLeader)
	to.gauge("underlay_transfer_remaining_bytes", float64(t.Bytes),
		"Bytes that are still to be copied between members."+onLeader)
	to.gauge("underlay_transfer_remaining_seconds", float64(t.SecondsLeft),
		"Time for those bytes at the rate so far, if that is known."+onLeader)
	to.counter("underlay_transfers_total", float64(moved.Moves), changes, "outcome", "done")
	to.counter("underlay_transfers_total", float64(moved.Failures), changes, "outcome", "failed")
	to.counter("underlay_transfer_bytes_total", float64(moved.Bytes),
		"Bytes that those changes have copied.")
	draining := 0
	for _, d := range t.Drains {
		draining += d.Pins
	}
	to.gauge("underlay_drain_remaining_pins", float64(draining),
		"Pins that still name a draining member."+onLeader)
}

// alerts sends the alerts that need a view of all members. The others have series of their own.
func (to sink) alerts(all []api.Alert) {
	byKind := make(map[string]int)
	for _, a := range all {
		byKind[a.Kind]++
	}
	for _, kind := range []string{api.AlertZones, api.AlertUnplaced, api.AlertDrain,
		api.AlertSettings, api.AlertRoom, api.AlertBackup, api.AlertLinks, api.AlertSick,
		api.AlertSlow} {
		to.gauge("underlay_cluster_alerts", float64(byKind[kind]),
			"Alerts of underlay status about holders, room, backups, links and disks, by kind."+onLeader,
			"kind", kind)
	}
}

// WatchPurges adds the state of the purges, unless health returns nil. It may be called once.
func (m *Meter) WatchPurges(health func() *api.PurgeVitals) {
	m.Registry.MustRegister(collector(func(to sink) {
		v := health()
		if v == nil {
			return
		}
		to.gauge("underlay_cdn_purges_waiting", float64(v.Waiting),
			"Purges that the CDN has not confirmed."+onLeader)
		to.gauge("underlay_cdn_purge_wait_seconds", v.Longest,
			"Time that the oldest of them has waited for this leader."+onLeader)
		to.flag("underlay_cdn_purge_failing", len(v.Failures) > 0,
			"1 if the last call to the CDN has failed, else 0."+onLeader)
	}))
}
