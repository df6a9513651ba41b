package topology

import (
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
