package overview

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/peer/pins/pinstatus"
)

// cluster returns the overview of a cluster of voters, of which the last ones are down.
func cluster(peers, down int, pins uint64, copies *api.Copies) draft {
	o := unfinished(peers, down, pins, copies)
	o.complete()
	return o
}

// unfinished is cluster before the fields are derived.
func unfinished(peers, down int, pins uint64, copies *api.Copies) draft {
	d := draft{Overview: api.Overview{Pins: pins}}
	if copies != nil {
		d.count = newCount()
		d.count.Copies = *copies
	}
	for i := range peers {
		p := api.PeerOverview{Seen: time.Now(), Vitals: api.Vitals{Name: "peer" + string(rune('1'+i)),
			ID: string(rune('a' + i)), Consensus: api.ConsensusVitals{Voter: true, Term: 1, Leader: "a"},
			Pins: api.PinVitals{Total: pins}}}
		if i >= peers-down {
			p.Error = "no route"
		}
		if peers-down <= peers/2 {
			p.Consensus.Leader = ""
		}
		d.Peers = append(d.Peers, p)
	}
	return d
}

// withDamage is cluster with damaged blocks on the first peer.
func withDamage(peers, down int) draft {
	o := unfinished(peers, down, 5, &api.Copies{})
	o.Peers[0].Disk.Damaged = 1
	o.complete()
	return o
}

func TestADamagedPeerIsNoCopyToRelyOn(t *testing.T) {
	for _, row := range []struct {
		peers, down, content int
		text                 string
	}{
		{3, 0, 1, "Everything is available."},
		{3, 1, 0, "peer3 is down. All content is still available."},
		{3, 2, 0, "peer2 and peer3 are down. All content is still available, unless it needs a " +
			"damaged block of peer1."},
		{1, 0, 0, "All content is available, unless it needs a damaged block of peer1."},
	} {
		o := withDamage(row.peers, row.down)
		if o.Verdict.Text != row.text || o.MayLose.Content != row.content {
			t.Errorf("%d peers, %d down: %q, %+v", row.peers, row.down, o.Verdict.Text, o.MayLose)
		}
	}
}

func TestUncheckedOnlyCopyLeavesNoMargin(t *testing.T) {
	o := unfinished(3, 0, 5, &api.Copies{Incomplete: 1})
	o.Peers[0].Pins.Scanning = true
	if o.complete(); o.MayLose.Content != 0 || o.MayLose.Voters != 1 {
		t.Errorf("the cluster may lose %+v", o.MayLose)
	}
}

func TestSummary(t *testing.T) {
	for name, test := range map[string]struct {
		of         draft
		grade      string
		text, next string
	}{
		"all is well": {cluster(3, 0, 5, &api.Copies{}), api.Good, "Everything is available.",
			"One peer can fail without an interruption."},
		"five peers": {cluster(5, 0, 5, &api.Copies{}), api.Good, "Everything is available.",
			"2 peers can fail without an interruption."},
		"two peers": {cluster(2, 0, 5, &api.Copies{}), api.Good, "Everything is available.",
			"If one more peer fails, nothing can be changed."},
		"one peer": {cluster(1, 0, 5, &api.Copies{Single: 5}), api.Good, "Everything is available.",
			"This is the only peer. If it fails, nothing can be read."},
		"nothing yet": {cluster(3, 0, 0, &api.Copies{}), api.Good, "Everything works. Nothing is " +
			"pinned yet.",
			"One peer can fail without an interruption."},
		"one is down": {cluster(3, 1, 5, &api.Copies{}), api.Warn,
			"peer3 is down. All content is still available.", "If one more peer fails, nothing can be " +
				"changed."},
		"one is down, with single copies": {cluster(3, 1, 5, &api.Copies{Single: 1}), api.Warn,
			"peer3 is down. All content is still available.",
			"If one more peer fails, nothing can be changed. 1 pin has only one reachable copy."},
		"content is away": {cluster(3, 1, 5, &api.Copies{Away: 2}), api.Bad,
			"peer3 is down. 2 pins cannot be read; it may have the only copies.",
			"If one more peer fails, nothing can be changed."},
		"not counted": {cluster(3, 1, 5, nil), api.Warn,
			"peer3 is down. Counting the copies of all content ...", "If one more peer fails, nothing can " +
				"be changed."},
		"a pin without a copy": {cluster(3, 0, 5, &api.Copies{Incomplete: 1}), api.Good,
			"All content is available, except 1 pin without a complete copy yet.",
			"One peer can fail without an interruption."},
		"no majority": {cluster(3, 2, 5, &api.Copies{}), api.Bad,
			"peer2 and peer3 are down. All content is still available.",
			"Nothing can be changed until 2 of 3 peers answer (now: 1)."},
	} {
		if got := test.of.Verdict; got != (api.Verdict{Grade: test.grade, Text: test.text,
			Next: test.next}) {
			t.Errorf("%s: %+v", name, got)
		}
	}
}

func TestVerdictNamesADoubtOfTheColdPlace(t *testing.T) {
	o := cluster(3, 0, 5, &api.Copies{Incomplete: 2, Failed: 2, Lost: 2, BelowMinimum: 2})
	o.count.unfound, o.count.unfoundOn = 2, map[string]int{o.Peers[1].ID: 2}
	o.Peers[1].Pins.Failed = 2
	o.Peers[0].Cold = &api.ColdVitals{Doubt: "no answer"}
	const want = "The cold place is in doubt, so 2 pins may be unreadable for now."
	for _, got := range []string{o.availabilityText(),
		pinstatus.Availability(o.Peers, o.Pins, o.Copies)} {
		if got != want {
			t.Error(got)
		}
	}
	for _, a := range []api.Alert{o.copiesAlert(), o.unfoundAlerts()[0]} {
		if !strings.HasSuffix(a.Repair, coldDoubtRepair) {
			t.Errorf("%s %s", a.Text, a.Repair)
		}
	}
}

// With cold packs, two limits can be reached, and the alert names the setting of each.
func TestFullPeerWithColdPacks(t *testing.T) {
	for name, row := range map[string]struct {
		disk api.DiskVitals
		cold api.ColdVitals
		want string
	}{
		"at rest": {api.DiskVitals{Used: 500, Free: 500}, api.ColdVitals{DiskUsed: 50, DiskMax: 100}, ""},
		"outage": {api.DiskVitals{Used: 500},
			api.ColdVitals{DiskUsed: 100, DiskMax: 100, Waiting: 50}, ""},
		"full place": {api.DiskVitals{Used: 990, Free: 10},
			api.ColdVitals{DiskUsed: 50, DiskMax: 100}, "Raise storage.cold_max"},
		"full volume": {api.DiskVitals{Used: 990, Free: 10},
			api.ColdVitals{DiskUsed: 50, DiskMax: 100, Bounded: true}, "Enlarge the volume"},
		"volume that others have just filled": {api.DiskVitals{Used: 500},
			api.ColdVitals{DiskUsed: 50, DiskMax: 100, Bounded: true}, "Enlarge the volume"},
		"blocks with links": {api.DiskVitals{Used: 85, Free: 915},
			api.ColdVitals{DiskUsed: 85, DiskMax: 100}, "Raise storage.max"},
		"other files": {api.DiskVitals{Used: 1}, api.ColdVitals{DiskUsed: 1}, "Raise storage.max"},
	} {
		o := cluster(3, 0, 5, &api.Copies{})
		row.cold.Max = 1000
		o.Peers[0].Disk, o.Peers[0].Cold = row.disk, &row.cold
		got := o.diskAlerts(o.Peers[0])
		if len(got) != min(1, len(row.want)) || !strings.Contains(fmt.Sprint(got), row.want) {
			t.Errorf("%s: got %+v, want %q", name, got, row.want)
		}
	}
}

// A volunteer's disk grows fast, but only up to the limit of its mirror.
func TestVolunteerGetsNoForecast(t *testing.T) {
	for _, row := range []struct {
		peers, alerts int
		used          uint64
	}{{1, 0, 50}, {1, 1, 95}, {3, 1, 50}} {
		o := cluster(row.peers, 0, 5, &api.Copies{})
		o.Peers[0].Volunteer = true
		o.Peers[0].Disk = api.DiskVitals{Used: row.used, Free: 100 - row.used, FullIn: 3600}
		if got := o.diskAlerts(o.Peers[0]); len(got) != row.alerts {
			t.Errorf("%+v: got %v", row, got)
		}
	}
}

// The pins of a volunteer are pieces, which only its mirror can remove.
func TestFullVolunteerIsNotToldToRemovePins(t *testing.T) {
	o := unfinished(1, 0, 5, &api.Copies{})
	o.copies = api.CopyRange{Min: 1, Max: 1}
	p := &o.Peers[0]
	p.Volunteer, p.Disk, p.Pins.Failed = true, api.DiskVitals{Used: 99, Free: 1}, 1
	o.complete()
	if len(o.Alerts) != 3 {
		t.Errorf("got %+v, want alerts about the pins, the disk and the room", o.Alerts)
	}
	for _, a := range o.Alerts {
		if strings.Contains(strings.ToLower(a.Repair), "remove") || !strings.Contains(a.Repair, "--max") {
			t.Errorf("%s: %s", a.Kind, a.Repair)
		}
	}
}

func TestVerdictNamesPartialAndFailingMirrors(t *testing.T) {
	for want, row := range map[string]struct {
		pins          uint64
		down, partial int
		failing       []string
	}{
		"All pins are available. A mirror holds only a part of its source.": {5, 0, 1, nil},
		"All pins are available. A mirror has a problem.":                   {5, 0, 1, []string{"a"}},
		"Nothing is pinned. 2 mirrors have problems.": {0, 0, 0,
			[]string{"a", "b"}},
		"still available. 2 mirrors hold only parts of their sources.": {5, 1, 2, nil},
	} {
		o := unfinished(3, row.down, row.pins, &api.Copies{})
		for i := range 2 { // the third peer reports nothing
			o.Peers[i].PartialMirrors, o.Peers[i].FailingMirrors = row.partial, row.failing
		}
		o.complete()
		if !strings.HasSuffix(o.Verdict.Text, want) {
			t.Errorf("got %q, want %q", o.Verdict.Text, want)
		}
	}
}
