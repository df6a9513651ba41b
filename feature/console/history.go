package console

import (
	"cmp"
	"encoding/json"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/feature/accounts"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/peer/link"
)

const (
	// historyRoot is the path of the history page.
	historyRoot = Root + "history"
	// A history page shows up to historyLines lines about pins, and as many about changes of names. It
	// covers up to historyEvents events.
	historyLines  = 100
	historyEvents = 100_000
	// historyChanges is how many recent name changes a history page reads.
	historyChanges = 5000
)

// historyPages is the area History, which shows past changes and outages, and live events.
type historyPages struct {
	sites   Sites
	history nameHistory
	events  Events
	outages Survey[[]api.Outage]
}

func (pg *historyPages) routes() []route {
	return []route{
		{"GET", historyRoot, withOverview(pg.historyPage)},
		{"GET", Root + "events", withOverview(pg.eventsPage)},
	}
}

// historyData is the input of the template for the history.
type historyData struct {
	Periods []period
	Shown   period
	Days    []historyDay // the days with their lines, the latest day first
	Earlier string       // the URL of the page with earlier changes, if there is one
	Zone    string       // the name of the time zone in which times are shown
	Live    bool         // the page reloads itself
}

// period is a time span of the history that the user can choose.
type period struct {
	Path, Title string
	from, until time.Time // the bounds of the time span; a zero time is no bound
}

// historyDay has the history's lines for one day.
type historyDay struct {
	Title string
	Lines []historyLine
}

// historyPage shows outages, and the changes of names and pins with their authors.
func (pg *historyPages) historyPage(c *call) error {
	now := c.cluster.At.In(zoneOf(c.r))
	query := c.r.URL.Query()
	d := historyData{Periods: periods(now), Zone: now.Format("MST")}
	d.Shown = d.Periods[max(0, slices.IndexFunc(d.Periods, func(p period) bool {
		return p.Path == periodPath(query.Get("period"))
	}))]
	h := &historyBuilder{from: d.Shown.from, until: d.Shown.until, now: now, who: c.Who,
		versions: make(map[string]bool), latest: make(map[string]*historyLine),
		nameless: make(map[string][]*namedPin)}
	if until, err := strconv.ParseInt(query.Get("until"), 10, 64); err == nil {
		h.until = time.UnixMicro(until)
	}
	d.Live = h.until.IsZero()
	if d.Live {
		// Include the next minute, because the leader's clock may be ahead of this peer's.
		h.until = now.Add(time.Minute)
	}
	changes, err := pg.sites.History(c.ctx, "", historyChanges)
	if err != nil {
		return err
	}
	for _, change := range changes {
		h.versions[change.Cid] = true
	}
	if err := pg.events.EventsBefore(c.ctx, h.until, h.add); err != nil {
		return err
	}
	h.addChanges(pg.history.changeLines(c, changes))
	if h.more {
		query.Set("until", strconv.FormatInt(h.oldest.UnixMicro(), 10))
		d.Earlier = historyRoot + "?" + query.Encode()
		h.from = h.oldest
	}
	outages, err := pg.outages(c.ctx)
	if err != nil {
		return err
	}
	h.addOutages(mergeOutages(outages, c.cluster), c.cluster)
	d.Days = h.days()
	return c.show("history", "History", d)
}

// periods returns the time spans. The first one is the default.
func periods(now time.Time) []period {
	today := time.Date(now.Year(), now.Month(), now.Day(), 0, 0, 0, 0, now.Location())
	return []period{
		{Path: historyRoot, Title: "Latest"},
		{Path: periodPath("today"), Title: "Today", from: today},
		{Path: periodPath("yesterday"), Title: "Yesterday", from: today.AddDate(0, 0, -1), until: today},
		{Path: periodPath("week"), Title: "Last 7 days", from: today.AddDate(0, 0, -7)},
	}
}

func periodPath(name string) string { return historyRoot + "?period=" + name }

// zoneOf returns the browser's time zone, from a cookie that console.js sets. It returns UTC if the
// cookie is missing or invalid, or if the request has it several times with different values.
func zoneOf(r *http.Request) *time.Location {
	all := r.CookiesNamed(accounts.ZoneCookie)
	differs := func(c *http.Cookie) bool { return c.Value != all[0].Value }
	if len(all) == 0 || slices.ContainsFunc(all, differs) {
		return time.UTC
	}
	minutes, err := strconv.Atoi(all[0].Value)
	if err != nil || minutes == 0 || minutes < -24*60 || minutes > 24*60 {
		return time.UTC
	}
	name := "UTC" + time.Time{}.In(time.FixedZone("", minutes*60)).Format("-07:00")
	return time.FixedZone(name, minutes*60)
}

// nameHistory describes the changes of names, for the history and for the page of a name.
type nameHistory struct{ sites Sites }

// changeLines converts changes of names to history lines. Only the latest change of each name
// offers an undo.
func (nh nameHistory) changeLines(c *call, changes []api.NameChange) (lines []*historyLine) {
	icons := map[string]string{api.DidPublish: "link", api.DidReplace: "upload",
		api.DidPreview: "open", api.DidReturn: "undo", api.DidRename: "rename",
		api.DidHandOver: "user", api.DidShare: "user", api.DidUnshare: "user",
		api.DidTakeDown: "bad", api.DidRestore: "good", api.DidRemove: "remove"}
	now := c.clock.Now()
	seen := make(map[string]bool)
	for _, did := range changes {
		line := &historyLine{Icon: cmp.Or(icons[did.Did], "admin"), Who: authorText(did.Author(c.Names())),
			What: human.Visible(did.Action(c.Names())), Was: did.Was,
			Pins: []*namedPin{{Path: namePath(did.IPNS), Name: did.Title}},
			When: human.Ago(did.At, now), from: did.At, to: did.At}
		if !seen[did.IPNS] && nh.mayUndo(c, did) {
			undo, _ := json.Marshal(did.Undo) // encoding a name request never fails
			line.Undo = string(undo)
		}
		lines = append(lines, line)
		seen[did.IPNS] = true
	}
	return lines
}

// mergeOutages merges the outages that the members have recorded. Members notice the same outage at
// slightly different times.
func mergeOutages(seen link.Replies[[]api.Outage], o api.Overview) (all []api.Outage) {
	for _, a := range seen.All {
		for _, outage := range a.Value {
			if p, ok := o.Peer(outage.Peer); ok && outage.To.IsZero() && p.Answers() {
				// The recorded outage has no end yet, but the peer responds again, so end it now.
				outage.To = o.At
			}
			i := slices.IndexFunc(all, func(m api.Outage) bool { return isSameOutage(m, outage) })
			if i < 0 {
				all = append(all, outage)
				continue
			}
			m := &all[i]
			if outage.From.Before(m.From) {
				m.From = outage.From
			}
			if outage.To.IsZero() || !m.To.IsZero() && outage.To.After(m.To) {
				m.To = outage.To
			}
		}
	}
	return all
}

// isSameOutage reports whether two records are of the same peer and overlap, or nearly do.
func isSameOutage(a, b api.Outage) bool {
	const slack = 30 * time.Second
	return a.Peer == b.Peer && (a.To.IsZero() || b.From.Before(a.To.Add(slack))) &&
		(b.To.IsZero() || a.From.Before(b.To.Add(slack)))
}
