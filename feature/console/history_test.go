package console_test

import (
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/peer/link"
)

// noon is the current time in these tests.
func noon() time.Time { return time.Date(2026, 3, 11, 12, 0, 0, 0, time.UTC) }

// past is a cluster with many events.
func past() *fake {
	at := func(ago time.Duration) time.Time { return noon().Add(-ago) }
	const day = 24 * time.Hour
	f := &fake{overview: api.Overview{At: noon(), Leader: "p", Peers: []api.PeerOverview{
		{Vitals: api.Vitals{ID: "p", Name: "peer1"}}, {Vitals: api.Vitals{ID: "q", Name: "<b>"}}}}}
	f.recent = []api.Event{
		{Type: api.EventPinned, Cid: "cidOld", Name: "old", At: at(3 * day)},
		{Type: api.EventPinned, Cid: "cidGone", Name: "gone", By: "user eve", At: at(day + time.Minute)},
		{Type: api.EventUnpinned, Cid: "cidGone", By: "user eve", At: at(day)},
	}
	for i := range 40 {
		f.recent = append(f.recent, api.Event{Type: api.EventPinned, Cid: fmt.Sprint("cid", i/2),
			Name: fmt.Sprint("photo ", i/2), By: "token 7",
			At: at(time.Hour - time.Duration(i)*time.Second)})
	}
	f.outages.All = []link.Reply[[]api.Outage]{
		{Value: []api.Outage{{Peer: "q", From: at(2 * time.Hour), To: at(time.Hour)}}},
		{Value: []api.Outage{{Peer: "q", From: at(2*time.Hour - time.Second), To: at(time.Hour)},
			{From: at(day), To: at(day - 10*time.Second)}}},
	}
	return f
}

// text returns the text of a page without its markup.
func text(page string) string {
	page = regexp.MustCompile(`<[^>]*>`).ReplaceAllString(page, " ")
	return strings.Join(strings.Fields(page), " ")
}

// The history groups similar events, includes outages, and can be limited to a period.
func TestHistory(t *testing.T) {
	c := newConsole(t, past())
	const photos, outage, gone = "token 7 pinned photo 19 , photo 18 , photo 17 and 17 more 11:00",
		"&lt;b&gt; was down for 1h. 10:00", "eve unpinned gone 12:00"
	const leaderless, old = "There was no leader for 10s, so nothing could be changed.",
		"old pinned 12:00"
	for query, want := range map[string][]string{
		"":                  {photos, outage, gone, leaderless, old},
		"?period=today":     {photos, outage},
		"?period=yesterday": {gone, leaderless},
		"?period=week":      {photos, outage, gone, leaderless, old},
		"?period=nonsense":  {photos, outage, gone, leaderless, old},
	} {
		w := get(c, "/ui/history"+query)
		if w.Code != http.StatusOK {
			t.Fatalf("%s: %d %s", query, w.Code, w.Body)
		}
		page := text(w.Body.String())
		for _, line := range []string{photos, outage, gone, leaderless, old} {
			if is := strings.Contains(page, line); is != slices.Contains(want, line) {
				t.Errorf("%s: %q is there: %t\n%s", query, line, is, page)
			}
		}
	}
	if page := text(get(c, "/ui/history").Body.String()); !strings.Contains(page,
		"Yesterday, 10 March") {
		t.Errorf("the days are not named: %s", page)
	}
}

// Times are in the time zone of the browser.
func TestHistoryInATimeZone(t *testing.T) {
	page := text(get(newConsole(t, past()), "/ui/history", "Cookie", "zone=-210").Body.String())
	wantParts(t, page, "All times are UTC-03:30.", "17 more 07:30")
}

// A long history has several pages, and no event is lost between them.
func TestHistoryPages(t *testing.T) {
	f := &fake{overview: api.Overview{At: noon()}}
	for i := range 250 {
		f.recent = append(f.recent, api.Event{Type: api.EventPinned, Cid: fmt.Sprint("cid", i),
			Name: fmt.Sprintf("pin-%03d", i), At: noon().Add(time.Duration(i-250) * time.Hour)})
	}
	for i := range 250 {
		f.names.changes = append(f.names.changes, api.NameChange{Title: fmt.Sprint("pin-", 500+i),
			At: noon().Add(-time.Duration(i) * 40 * time.Minute)})
	}
	c, seen := newConsole(t, f), make(map[string]int)
	next := "/ui/history"
	pages := 0
	for ; next != "" && pages < 9; pages++ {
		page := get(c, next).Body.String()
		for _, name := range regexp.MustCompile(`pin-\d+`).FindAllString(page, -1) {
			seen[name]++
		}
		next = ""
		if link := regexp.MustCompile(`rel="next" href="([^"]*)"`).FindStringSubmatch(page); link != nil {
			next = strings.ReplaceAll(link[1], "&amp;", "&")
		}
	}
	if len(seen) != 500 || pages < 3 {
		t.Errorf("%d pins on %d pages", len(seen), pages)
	}
	for name, n := range seen {
		if n != 1 {
			t.Errorf("%s is there %d times", name, n)
		}
	}
}
