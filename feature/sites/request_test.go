package sites

import (
	"testing"
	"time"

	"github.com/underlay/underlay/peer/shared/keys"
)

func TestTrim(t *testing.T) {
	const day = 24 * time.Hour
	now := time.Now()
	versions := []keys.SiteVersion{{Cid: "p", At: now.Add(-day), Preview: true},
		{Cid: "c", At: now.Add(-2 * day)}, {Cid: "b", At: now.Add(-100 * day)}, {Cid: "a"}}
	for name, c := range map[string]struct {
		terms keys.Site
		want  string
	}{
		"the defaults":                        {keys.Site{}, "pcba"},
		"a preview displaces no version":      {keys.Site{Keep: 2}, "pcb"},
		"a version ages from its replacement": {keys.Site{KeepFor: 7 * day}, "pcb"},
		"the current version stays":           {keys.Site{KeepFor: time.Hour}, "c"},
	} {
		n, got := c.terms, ""
		n.Versions = versions
		trim(&n, now)
		for _, v := range n.Versions {
			got += v.Cid
		}
		if got != c.want {
			t.Errorf("%s: kept %s, want %s", name, got, c.want)
		}
	}
}

func TestTrimKeepsTheOnlyPreview(t *testing.T) {
	n := keys.Site{KeepFor: time.Second, Versions: []keys.SiteVersion{{At: time.Now(), Preview: true}}}
	if trim(&n, time.Now().Add(time.Hour)); len(n.Versions) != 1 {
		t.Error("the name has lost its last version, which removes it with its domains")
	}
}
