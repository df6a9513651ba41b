package overview

import (
	"fmt"
	"strings"
	"testing"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/human"
)

const gib = 1 << 30

// sharing returns five healthy voters in three zones whose pins have two copies, after a change.
func sharing(change func(*draft)) draft {
	o := unfinished(5, 0, 10, &api.Copies{})
	o.copies = api.CopyRange{Min: 2, Max: 2}
	o.count.byCopies = map[int]int{2: 10}
	for i := range o.Peers {
		p := &o.Peers[i]
		p.Tags = map[string]string{"zone": "xxyyz"[i : i+1]}
		p.Disk = api.DiskVitals{Used: 2 * gib, Free: 8 * gib}
		p.CopiesSetting = &api.CopyRange{Min: 2, Max: 2}
	}
	o.Peers[0].Transfers = &api.Transfers{}
	change(&o)
	o.complete()
	return o
}

func everyPeer(d *draft) { d.copies = api.CopyRange{Min: -1, Max: -1} }

func leaderReports(t api.Transfers) func(*draft) {
	return func(d *draft) { d.Peers[0].Transfers = &t }
}

func draining(d api.Drain) func(*draft) {
	d.Peer = "b"
	return leaderReports(api.Transfers{Drains: []api.Drain{d}})
}

func fill(d *draft, peers int) {
	for i := range peers {
		d.Peers[i].Disk = api.DiskVitals{Used: 10 * gib}
	}
}

func withoutVote(p *api.PeerOverview, edge bool) {
	p.Edge = edge
	p.Consensus.Voter = false
	p.Consensus.Spare = true
}

func TestAlertsAboutHolders(t *testing.T) {
	for name, test := range map[string]struct {
		change func(*draft)
		kinds  string // with ! for a grave one
		says   string
	}{
		"all is well":     {func(*draft) {}, "", ""},
		"crowded":         {leaderReports(api.Transfers{Crowded: 3}), "zones", "3 pins have several"},
		"unplaced":        {leaderReports(api.Transfers{Unplaced: 1}), "unplaced", "1 pin has too few"},
		"a running drain": {draining(api.Drain{Pins: 4}), "", ""},
		"a drain without room": {draining(api.Drain{NoRoom: 4}),
			"drain", "peer2 cannot finish: no other peer that answers has room for 4 pins"},
		"a drain without peers": {draining(api.Drain{NoPeer: 4}),
			"drain", "too few other peers"},
		"the drain of a removed peer": {
			leaderReports(api.Transfers{Drains: []api.Drain{{Peer: "gone", NoPeer: 4}}}), "", ""},
		"a peer without a zone": {func(d *draft) { d.Peers[1].Tags = nil }, "zones", "zone tag: peer2."},
		"zones do not matter":   {func(o *draft) { o.Peers[1].Tags = nil; everyPeer(o) }, "", ""},
		"an edge without a zone": {func(o *draft) {
			o.Peers[1].Tags = nil
			withoutVote(&o.Peers[1], true)
			o.Peers[0].Consensus.Waiting = map[string]string{"b": "it is slow"}
			o.Peers[2].Tags["zone"] = "w" // no zone has half of the four voters
		}, "", ""},
		"one zone is left": {func(o *draft) {
			o.Peers[2].Draining = true
			o.Peers[3].Draining = true
			o.Peers[4].Error = "no route"
		}, "down! zones", "Only peers in zone x"},
		"settings differ": {func(o *draft) { o.Peers[4].CopiesSetting.Max = 3 }, "settings",
			"2 on peer1, peer2, peer3, peer4; 2-3 on peer5"},
		"a split": {func(o *draft) { o.Peers[0].Apart = []string{"x"} }, "split!", "peer1: x"},
		"one full disk": {func(o *draft) { fill(o, 1) }, "disk",
			"room for 16.0 GiB of new content, with 2 copies"},
		"room on one disk": {func(o *draft) { fill(o, 4) }, "room! disk disk disk disk",
			"room for 0 B"},
		"every peer is full": {func(o *draft) { fill(o, 1); everyPeer(o) }, "disk", "remove pins"},
	} {
		var kinds []string
		var text string
		for _, a := range sharing(test.change).Alerts {
			kinds = append(kinds, a.Kind+map[bool]string{true: "!"}[a.Grave])
			text += a.Text + " " + a.Repair + " "
		}
		if strings.Join(kinds, " ") != test.kinds || !strings.Contains(text, test.says) {
			t.Errorf("%s: alerts %q: %s", name, kinds, text)
		}
	}
}

func TestMayLose(t *testing.T) {
	copies := func(n int) func(*draft) { return func(d *draft) { d.count.byCopies[n]++ } }
	for name, test := range map[string]struct {
		change       func(*draft)
		margin, next string
	}{
		"two copies":    {func(*draft) {}, "&{1 2 1}", "One peer can fail"},
		"no pins":       {func(o *draft) { clear(o.count.byCopies) }, "&{2 2 4}", "2 peers can fail"},
		"a single copy": {copies(1), "&{0 2 0}", "No other peer may fail"},
		"a pin is away": {copies(0), "&{0 2 0}", "No other peer may fail"},
		"not counted":   {func(o *draft) { o.count = nil }, "<nil>", "unknown"},
		"a spare and an edge have no vote": {func(o *draft) {
			clear(o.count.byCopies)
			withoutVote(&o.Peers[3], false)
			withoutVote(&o.Peers[4], true)
		}, "&{1 1 3}", "One peer can fail"},
		"two voters are down": {func(o *draft) {
			o.Peers[3].Error = "no route"
			o.Peers[4].Error = "no route"
		}, "&{0 0 1}", "nothing can be changed"},
	} {
		o := sharing(test.change)
		if fmt.Sprint(o.MayLose) != test.margin || !strings.Contains(o.Verdict.Next, test.next) {
			t.Errorf("%s: %v, %s", name, o.MayLose, o.Verdict.Next)
		}
		if o.MayLose == nil && o.Verdict.Grade == api.Good {
			t.Errorf("%s: an unknown margin is good", name)
		}
	}
}

// Adds need their minimum of holders. The margin never shows that, because updates wait for it.
func TestAddsNeedTheirMinimum(t *testing.T) {
	const stops, readable = "the loss of one peer stops adds", "stays readable, but adds can fail"
	for name, row := range map[string]struct {
		low, own            int
		last                func(*api.PeerOverview)
		alert, next, safety string
	}{
		"every peer":       {low: -1, next: "2 peers can fail", safety: "; losing 3 can stop writes"},
		"a low minimum":    {low: 3, next: "2 peers can fail", safety: "; losing 3 can stop writes"},
		"one spare holder": {low: 4, next: "One peer can fail", safety: "losing 2 can stop adds"},
		"no spare holder":  {low: 5, alert: stops, next: readable, safety: "losing 1 can stop adds"},
		"a bucket":         {low: 2, own: 5, alert: "own number of copies, " + stops, next: readable},
		"an edge": {low: 4, last: func(p *api.PeerOverview) { withoutVote(p, true) },
			alert: stops, next: readable},
		"a drain": {low: 4, last: func(p *api.PeerOverview) { p.Draining = true }, next: "One peer"},
		"a peer is down": {low: 5, last: func(p *api.PeerOverview) { p.Error = "no route" },
			alert: "adds fail", next: "until more peers answer", safety: "adds fail already"},
	} {
		with := func(low, own int) draft {
			return sharing(func(d *draft) {
				clear(d.count.byCopies)
				d.copies, d.ownMinimum = api.CopyRange{Min: low, Max: low}, own
				if row.last != nil {
					row.last(&d.Peers[4])
				}
			})
		}
		o, alert := with(row.low, row.own), ""
		for _, a := range o.Alerts {
			if a.Kind == api.AlertAdds {
				alert = a.Text
			}
		}
		safety := human.MayLose(o.Overview)
		if (alert == "") != (row.alert == "") || !strings.Contains(alert, row.alert) ||
			!strings.Contains(o.Verdict.Next, row.next) || !strings.Contains(safety, row.safety) {
			t.Errorf("%s: alert %q, verdict %q, safety %q", name, alert, o.Verdict.Next, safety)
		}
		if want := with(2, 0).MayLose; *o.MayLose != *want {
			t.Errorf("%s: the margin is %v, want %v", name, o.MayLose, want)
		}
	}
}

func TestUsable(t *testing.T) {
	for _, test := range []struct {
		spaces []uint64
		copies int
		want   uint64
	}{
		{[]uint64{100, 100, 100}, 2, 150},
		{[]uint64{1000, 10, 20}, 2, 30},
		{[]uint64{1000, 10, 20}, 1, 1030},
		{[]uint64{1000, 10, 20}, 3, 10},
		{[]uint64{0, 50, 0}, 2, 0},
		{[]uint64{50}, 2, 0},
		{nil, 0, 0},
	} {
		if got := usableSpace(test.spaces, test.copies); got != test.want {
			t.Errorf("%d copies in %v: %d, want %d", test.copies, test.spaces, got, test.want)
		}
	}
}
