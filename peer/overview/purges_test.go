package overview

import (
	"fmt"
	"strings"
	"testing"

	"github.com/underlay/underlay/api"
)

func TestPurgeAlerts(t *testing.T) {
	for want, v := range map[string]api.PurgeVitals{
		"[]":                    {Waiting: 3, Longest: 20},
		"not confirmed 3 purge": {Waiting: 3, Longest: 600},
		"attempt: a bad token.": {Waiting: 1, Failures: []string{"a bad token"}},
	} {
		o := unfinished(3, 0, 5, nil)
		o.Peers[0].Purges = &v
		o.complete()
		if got := fmt.Sprint(o.purgeAlerts()); !strings.Contains(got, want) {
			t.Errorf("%+v: got %s, want %q", v, got, want)
		}
	}
}
