package commands

import (
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/cli"
)

// The user hears once that the drained peer is down. The wait ends only if it is in vain.
func TestDrainOutage(t *testing.T) {
	for name, row := range map[string]struct {
		downFor, last, movedPerSecond, notes int
		fails                                bool
	}{
		"up":                  {last: 5},
		"a restart":           {downFor: 20, last: 5, notes: 1},
		"others have copies":  {downFor: 100, notes: 1},
		"the drain goes on":   {downFor: 100, last: 5, movedPerSecond: 1, notes: 1},
		"it has the last one": {downFor: 100, last: 5, notes: 1, fails: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			var said strings.Builder
			s := cli.NewSession(cli.Environment{Stdout: io.Discard, Stderr: &said}, nil)
			var outage drainOutage
			var err error
			for second := 0; second < 100 && err == nil; second++ {
				p := api.PeerOverview{Counts: &api.PeerCounts{Last: row.last}}
				if second < row.downFor {
					p.Error = "no answer"
				}
				err = outage.check(s, p, api.Drain{Pins: 200 - second*row.movedPerSecond})
				time.Sleep(time.Second)
			}
			if (err != nil) != row.fails || strings.Count(said.String(), "is down") != row.notes {
				t.Errorf("%s: %v after %q", name, err, &said)
			}
		})
	}
}
