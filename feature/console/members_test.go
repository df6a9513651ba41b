package console_test

import (
	"net/url"
	"strings"
	"testing"

	wire "github.com/underlay/underlay/api"
)

// Removing a member loses no content, whatever its state.
func TestRemoveMember(t *testing.T) {
	const down, drain, remove = "no route", "POST /peers/q/drain", "DELETE /peers/q"
	for name, test := range map[string]struct {
		failure    string
		counts     *wire.PeerCounts
		drain      wire.Drain
		asks, says string
	}{
		"pins on every peer": {counts: &wire.PeerCounts{}, asks: remove},
		"a holder":           {counts: &wire.PeerCounts{Assigned: 2}, asks: drain},
		"no room elsewhere": {counts: &wire.PeerCounts{Assigned: 2},
			drain: wire.Drain{Peer: "q", Pins: 2, NoRoom: 2}, asks: drain},
		"too few other peers": {counts: &wire.PeerCounts{Assigned: 2},
			drain: wire.Drain{Peer: "q", Pins: 2, NoPeer: 2}, asks: remove},
		"down": {failure: down, counts: &wire.PeerCounts{Assigned: 2}, asks: remove},
		"down with a last copy": {failure: down, counts: &wire.PeerCounts{Assigned: 2, Last: 1},
			says: "peer2 may have the last copy of 1 pin"},
		"not counted": {failure: down, says: "not counted yet"},
	} {
		api := &clusterAPI{t: t}
		f := withLeader(api)
		f.overview.Transfers = &wire.Transfers{Drains: []wire.Drain{test.drain}}
		f.overview.Peers = append(f.overview.Peers, wire.PeerOverview{Error: test.failure,
			Counts: test.counts, Vitals: wire.Vitals{ID: "q", Name: "peer2"}})
		page := postForm(newConsole(t, f), "/ui/admin/members", url.Values{"id": {"q"}}).Body.String()
		if asked := strings.Join(api.asked, ", "); asked != test.asks ||
			!strings.Contains(text(page), test.says) {
			t.Errorf("%s: asked %q, and shows %s", name, asked, text(page))
		}
	}
}
