package sites

import (
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/api"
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

// A version that a restored one has replaced ages from that moment, also for earlier releases,
// which know only At.
func TestTrimAfterARestore(t *testing.T) {
	now := time.Now()
	old := now.Add(-100 * time.Hour)
	n := keys.Site{KeepFor: time.Hour, Versions: []keys.SiteVersion{{Cid: "b", At: now},
		{Cid: "a", At: old, By: "anna"}}}
	addVersion(&n, keys.SiteVersion{Cid: "a", At: now, By: "ben"})
	trim(&n, now.Add(time.Minute))
	if v := n.Current(); len(n.Versions) != 2 || v.At != now ||
		v.Upload() != (keys.SiteStamp{At: old, By: "anna"}) {
		t.Errorf("the versions are %+v", n.Versions)
	}
}

func TestTrimKeepsTheOnlyPreview(t *testing.T) {
	n := keys.Site{KeepFor: time.Second, Versions: []keys.SiteVersion{{At: time.Now(), Preview: true}}}
	if trim(&n, time.Now().Add(time.Hour)); len(n.Versions) != 1 {
		t.Error("the name has lost its last version, which removes it with its domains")
	}
}

// describeVersions returns the CIDs of the versions, with a mark for each flag.
func describeVersions(n keys.Site) string {
	var words []string
	for _, v := range n.Versions {
		word := v.Cid
		if v.Preview {
			word += "?"
		}
		if v.Undone {
			word += "-"
		}
		if v.Denied {
			word += "!"
		}
		words = append(words, word)
	}
	if n.Gone != nil {
		words = append(words, "gone")
	}
	return strings.Join(words, " ")
}

// Each row begins with the versions c, b and a. In the results, ? marks a preview, - a version that
// was rolled back, and ! a denied one.
func TestRequestsChangeVersions(t *testing.T) {
	type requests = []api.NameRequest
	back := api.NameRequest{Return: api.ReturnPrevious}
	deny := api.NameRequest{Gone: new(true), Content: true}
	for name, c := range map[string]struct {
		requests requests
		want     string
	}{
		"the current content":     {requests{{Cid: "c"}}, "c b a"},
		"earlier content":         {requests{{Cid: "a"}}, "a c b"},
		"a preview of a version":  {requests{{Cid: "b", Preview: true}}, "b? c b a"},
		"a preview is published":  {requests{{Cid: "d", Preview: true}, {Cid: "d"}}, "d c b a"},
		"two rollbacks":           {requests{back, back}, "a b- c-"},
		"a rollback too many":     {requests{back, back, back}, "refused"},
		"no rollback to previews": {requests{{Cid: "d", Preview: true}, back}, "b d? c- a"},
		"return after a rollback": {requests{back, {Return: "c"}}, "c b a"},
		"a denial":                {requests{deny, {Gone: new(true)}}, "c! b! a! gone"},
		"a preview while gone":    {requests{deny, {Cid: "d", Preview: true}}, "d? c! b! a! gone"},
		"a version while gone":    {requests{deny, {Cid: "d"}}, "d c! b! a!"},
		"denied content again":    {requests{deny, {Cid: "c"}}, "c b! a!"},
		"bringing it back":        {requests{deny, {Gone: new(false)}}, "c b a"},
	} {
		n := keys.Site{Versions: []keys.SiteVersion{{Cid: "c"}, {Cid: "b"}, {Cid: "a"}}}
		var got string
		for _, body := range c.requests {
			r := request{NameRequest: body}
			v, err := r.version(n)
			if err != nil {
				got = "refused"
				break
			}
			r.apply(&n, v)
			got = describeVersions(n)
		}
		if got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}
