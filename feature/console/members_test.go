package console_test

import (
	"net/url"
	"strings"
	"testing"

	"github.com/underlay/underlay/api"
)

// Removing a member loses no content, whatever its state.
func TestRemoveMember(t *testing.T) {
	const down, drain, remove = "no route", "POST /peers/q/drain", "DELETE /peers/q"
	for name, test := range map[string]struct {
		failure    string
		counts     *api.PeerCounts
		drain      api.Drain
		asks, says string
	}{
		"pins on every peer": {counts: &api.PeerCounts{}, asks: remove},
		"a holder":           {counts: &api.PeerCounts{Assigned: 2}, asks: drain},
		"no room elsewhere": {counts: &api.PeerCounts{Assigned: 2},
			drain: api.Drain{Peer: "q", Pins: 2, NoRoom: 2}, asks: drain},
		"too few other peers": {counts: &api.PeerCounts{Assigned: 2},
			drain: api.Drain{Peer: "q", Pins: 2, NoPeer: 2}, asks: remove},
		"down": {failure: down, counts: &api.PeerCounts{Assigned: 2}, asks: remove},
		"down with a last copy": {failure: down, counts: &api.PeerCounts{Assigned: 2, Last: 1},
			says: "peer2 may have the last copy of 1 pin"},
		"not counted": {failure: down, says: "not counted yet"},
	} {
		backend := &clusterAPI{t: t}
		f := withLeader(backend)
		f.overview.Transfers = &api.Transfers{Drains: []api.Drain{test.drain}}
		f.overview.Peers = append(f.overview.Peers, api.PeerOverview{Error: test.failure,
			Counts: test.counts, Vitals: api.Vitals{ID: "q", Name: "peer2"}})
		page := postForm(newConsole(t, f), "/ui/admin/members", url.Values{"id": {"q"}}).Body.String()
		if asked := strings.Join(backend.asked, ", "); asked != test.asks ||
			!strings.Contains(text(page), test.says) {
			t.Errorf("%s: asked %q, and shows %s", name, asked, text(page))
		}
	}
}

// The overview shows the transfers, the drains and the roles of the members.
func TestOverviewOfTransfers(t *testing.T) {
	f := withLeader(&clusterAPI{t: t})
	f.overview.Transfers = &api.Transfers{Reason: api.ForDrain, Pins: 3, Bytes: 2048, Rate: 1024,
		SecondsLeft: 2, Drains: []api.Drain{{Peer: "q", Pins: 4, Bytes: 3072, NoRoom: 1}}}
	f.overview.Peers = append(f.overview.Peers,
		api.PeerOverview{Draining: true, Vitals: api.Vitals{ID: "q", Name: "peer2",
			Consensus: api.ConsensusVitals{Spare: true}}},
		api.PeerOverview{Vitals: api.Vitals{ID: "r", Name: "peer3", Edge: true,
			Disk: api.DiskVitals{Used: 7 << 40}}})
	page := text(get(newConsole(t, f), "/ui/").Body.String())
	if strings.Contains(page, "Disk space used 7.0 TiB") {
		t.Errorf("the disk of an edge counts as used space: %s", page)
	}
	wantParts(t, page, "draining: 3 pins and 2.0 KiB left, about 2s at 1.0 KiB/s",
		"It is draining, 4 pins and 3.0 KiB left; no other peer that answers has room for 1 pin.",
		"peer2 spare", "peer3 edge", "not known yet")
}
