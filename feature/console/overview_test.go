package console_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/feature/accounts"
	"github.com/underlay/underlay/proxy/access"
)

// Names of peers are escaped.
func TestOverviewShowsNamesAsText(t *testing.T) {
	const hostile = `"><script src=//evil.example></script><!--`
	peer := api.PeerOverview{Vitals: api.Vitals{ID: `x" onclick="y`, Name: hostile, Version: hostile,
		Tags: map[string]string{"zone": hostile}}}
	w := get(newConsole(t, &fake{overview: api.Overview{
		Leader: peer.ID, Asked: peer.ID, Peers: []api.PeerOverview{peer},
		Alerts: []api.Alert{{Grave: true, Text: hostile}},
	}}), "/ui/")
	page := w.Body.String()
	if strings.Contains(page, "<script src=//") || strings.Contains(page, `" onclick="`) ||
		strings.Contains(page, "<!--") {
		t.Errorf("a name has become markup:\n%s", page)
	}
	if strings.Count(page, "&lt;script src=//evil.example&gt;") < 4 {
		t.Errorf("the names are not shown:\n%s", page)
	}
}

// Without a leader, the overview shows the last known state of all peers.
func TestOverviewWithoutLeader(t *testing.T) {
	now := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	here := api.PeerOverview{Seen: now, Vitals: api.Vitals{
		ID: "a", Name: "here", Consensus: api.ConsensusVitals{Voter: true},
		Disk: api.DiskVitals{Used: 1 << 30,
			Free: 3 << 30, FullIn: 12 * 24 * 3600},
		Memory: api.MemoryVitals{Used: 64 << 20, Limit: 1 << 30}, Pins: api.PinVitals{Total: 1234567,
			Failed: 2},
	}}
	away := api.PeerOverview{Vitals: api.Vitals{ID: "b", Name: "away"}, Error: "no route",
		Seen: now.Add(-90 * time.Second)}
	w := get(newConsole(t, &fake{overview: api.Overview{
		At: now, Asked: "a", Term: 7, Pins: 1234567, Peers: []api.PeerOverview{here, away},
		Alerts:  []api.Alert{{Grave: true, Text: "Peer away does not answer.", Since: away.Seen}},
		Verdict: api.Verdict{Grade: api.Bad, Text: "Nothing can be changed."},
	}}), "/ui/")
	if w.Code != http.StatusOK {
		t.Fatalf("%d %s", w.Code, w.Body)
	}
	wantParts(t, w.Body.String(),
		"1 of 2 peers answer. There is no leader.",
		"<strong>Peer away does not answer.</strong> Last answer: 1m ago.", "1.0 GiB of 4.0 GiB",
		"64.0 MiB of 1.0 GiB", "1\u202f234\u202f567", `<span class="badge bad">does not answer</span>`,
		"Full in 12 days at the current rate", `<rect width="25"`, "Nothing can be changed.")
}

// A credential that no leader has confirmed sees the outage, and no names of content.
func TestOverviewForUnconfirmedCredential(t *testing.T) {
	pages := newConsole(t, &fake{overview: api.Overview{Alerts: []api.Alert{
		{Kind: api.AlertDown, Text: "Peer away does not answer."},
		{Kind: api.AlertPins, Text: "The pin salaries is missing."}}}})
	for _, stale := range []bool{false, true} {
		who := accounts.Identity{Kind: accounts.KindUser, Name: "ann", Scopes: access.Read, Stale: stale}
		page := get(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			pages.ServeHTTP(w, r.WithContext(access.WithCaller(r.Context(), who)))
		}), "/ui/").Body.String()
		if !strings.Contains(page, "Peer away") || strings.Contains(page, "salaries") == stale {
			t.Errorf("stale: %t:\n%s", stale, page)
		}
	}
}
