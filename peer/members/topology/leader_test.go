package topology

import (
	"slices"
	"testing"
	"time"

	"github.com/libp2p/go-libp2p/core/peer"
)

// The voter "a" leads.
func TestSlowLogLosesTheLead(t *testing.T) {
	for name, c := range map[string]struct {
		syncMs []time.Duration
		better string
	}{
		"slow leader":          {[]time.Duration{800, 2, 3}, "bc"},
		"slow follower":        {[]time.Duration{2, 800, 3}, ""},
		"all are slow":         {[]time.Duration{900, 800, 700}, ""},
		"a majority is slow":   {[]time.Duration{800, 800, 2}, ""},
		"slower, but quick":    {[]time.Duration{30, 1, 1}, ""},
		"an unknown speed":     {[]time.Duration{800, 2, 0}, ""},
		"two of five are slow": {[]time.Duration{3000, 300, 2, 2, 2}, "cde"},
	} {
		var table Table
		links := make(map[peer.ID]Link)
		for i, ms := range c.syncMs {
			id := peer.ID(rune('a' + i))
			links[id] = Link{Up: true}
			table = append(table, Member{ID: id, Voter: true, Links: links, SyncTime: ms * time.Millisecond})
		}
		better := ""
		for _, m := range table.BetterLeaders("a") {
			better += string(m.ID)
		}
		if better != c.better {
			t.Errorf("%s: the better leaders are %q, want %q", name, better, c.better)
		}
	}
}

// The voter "a" leads. A row has the places of "a", "b" and "c".
func TestFailingPlaceLosesTheLead(t *testing.T) {
	states := map[byte]Place{'X': PlaceOf(true, true), 'x': PlaceOf(true, false), '?': PlaceUnknown,
		'.': PlaceOf(false, false)}
	for name, c := range map[string]struct {
		places, slow string
		cut          [2]peer.ID
		better       string
	}{
		"the leader's":                {places: "X..", better: "bc"},
		"a follower's":                {places: ".X."},
		"all but one":                 {places: "XX.", better: "c"},
		"a shared outage begins":      {places: "x.."},
		"the others have noticed it":  {places: "Xxx"},
		"a shared one, a slow log":    {places: "XXX", slow: "a", better: "bc"},
		"no report is no good report": {places: "X??"},
		"no report, a slow log":       {places: ".??", slow: "a", better: "bc"},
		"the best place comes first":  {places: "X?.", slow: "a", better: "cb"},
		"it outweighs a slow log":     {places: "XX.", slow: "c", better: "c"},
		"the lead does not return":    {places: ".Xx", slow: "a"},
		"nobody is cut off for it":    {places: "X..", cut: [2]peer.ID{"b", "c"}},
		"reach outweighs it":          {places: ".X.", cut: [2]peer.ID{"a", "c"}, better: "b"},
	} {
		var table Table
		for i, id := range []peer.ID{"a", "b", "c"} {
			m := Member{ID: id, Voter: true, SyncTime: time.Millisecond,
				Links: map[peer.ID]Link{"a": {Up: true}, "b": {Up: true}, "c": {Up: true}},
				Place: states[c.places[i]]}
			if c.slow == string(id) {
				m.SyncTime = time.Second
			}
			if i := slices.Index(c.cut[:], id); i >= 0 {
				delete(m.Links, c.cut[1-i])
			}
			table = append(table, m)
		}
		better := ""
		for _, m := range table.BetterLeaders("a") {
			better += string(m.ID)
		}
		if better != c.better {
			t.Errorf("%s: the better leaders are %q, want %q", name, better, c.better)
		}
	}
}
