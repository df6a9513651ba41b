package overview

import (
	"strings"
	"testing"

	"github.com/underlay/underlay/api"
)

func TestSpreadOfVoters(t *testing.T) {
	for name, test := range map[string]struct {
		nodes, zones string // a letter for each peer; a dash: unknown
		voters       int    // the first peers
		want         string
	}{
		"nothing is known":      {"-----", "-----", 5, ""},
		"well spread":           {"aabbc", "xxyyz", 5, ""},
		"one node":              {"aaaaa", "xxxxx", 5, "node a fails, nothing can be changed"},
		"a node without a zone": {"abbbc", "-----", 5, "node b"},
		"one zone":              {"abcde", "xxxxx", 5, "zone x"},
		"two zones":             {"-----", "xxyyy", 5, "zone y"},
		"some are unknown":      {"-----", "--xxx", 5, "zone x"},
		"half of the voters":    {"abcde", "xyzzx", 4, "set cluster.voters to 3"},
		"spares share a node":   {"abccc", "xyzzz", 3, ""},
		"spares do not help":    {"aabcd", "-----", 3, "it has 2 of the 3 voters"},
		"a single voter":        {"aaaaa", "xxxxx", 1, ""},
	} {
		withSpares := func(d *draft) {
			for i := test.voters; i < len(d.Peers); i++ {
				withoutVote(&d.Peers[i], false)
			}
		}
		o := sharing(func(o *draft) {
			withSpares(o)
			for i := range o.Peers {
				o.Peers[i].Tags = map[string]string{"node": strings.Trim(test.nodes[i:i+1], "-"),
					"zone": strings.Trim(test.zones[i:i+1], "-")}
			}
		})
		var got string
		for _, a := range o.Alerts {
			if a.Kind == api.AlertSpread {
				got += a.Text + a.Repair
			}
		}
		if (got == "") != (test.want == "") || !strings.Contains(got, test.want) {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
		if want := sharing(withSpares).MayLose; *o.MayLose != *want {
			t.Errorf("%s: rolling updates see the margin %+v, want %+v", name, o.MayLose, want)
		}
	}
}
