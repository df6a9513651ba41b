package console_test

import (
	"strings"
	"testing"

	"github.com/underlay/underlay/api"
)

// Without JavaScript, the page lists the latest changes, the newest first. Names are escaped.
func TestEvents(t *testing.T) {
	const hostile = `"><script src=//evil.example></script>`
	f := &fake{
		overview: api.Overview{
			Peers: []api.PeerOverview{{Vitals: api.Vitals{ID: "p", Name: hostile}}}},
		recent: []api.Event{
			{ID: "6-1", Type: api.EventPinned, Cid: "cidA", Name: hostile},
			{ID: "7-1", Type: api.EventUnpinned,
				Cid: "cidB"},
		},
	}
	page := get(newConsole(t, f), "/ui/events").Body.String()
	if strings.Contains(page, "<script src=//") ||
		strings.Count(page, "&lt;script src=//evil.example&gt;") != 2 {
		t.Errorf("the names are not text:\n%s", page)
	}
	first, last := strings.Index(page, `href="/ui/pins/cidA"`),
		strings.Index(page, `href="/ui/pins/cidB"`)
	if first < 0 || last < 0 || last > first || !strings.Contains(page, `data-since="7-1"`) {
		t.Errorf("the events are at %d and %d:\n%s", first, last, page)
	}
}
