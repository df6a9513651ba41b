package console

import (
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/proxy/member"
)

const (
	// historyRoot is the path of the history.
	historyRoot = Root + "history"
	// historyLines is how many lines a page has, and historyEvents how many events it reads.
	historyLines  = 100
	historyEvents = 100_000
	// historyChanges is how many of the latest changes of names it reads.
	historyChanges = 5000
)

// historyData is the input of the template for the history.
type historyData struct {
	Periods []period
	Days    []historyDay // the latest first
	Earlier string       // URL of the next page, if there is one
	Zone    string       // time zone
	Live    string       // URL from which the page reloads itself; empty: it does not
}

// period is a time span that the user can choose.
type period struct {
	Path, Title string
	Chosen      bool
	from, until time.Time // zero: no limit
}

// historyDay has the lines of one day.
type historyDay struct {
	Title string
	Lines []historyLine
}

// history shows the changes of names and pins, who made them, and outages.
func (c *Console) history(w http.ResponseWriter, r *http.Request) error {
	ctx, o, err := c.reading(r.Context())
	if err != nil {
		return err
	}
	now := o.At.In(zoneOf(r))
	query := r.URL.Query()
	d := historyData{Periods: periods(query.Get("period"), now), Zone: now.Format("MST")}
	var shown period
	for _, p := range d.Periods {
		if p.Chosen {
			shown = p
		}
	}
	if until, err := strconv.ParseInt(query.Get("until"), 10, 64); err == nil {
		shown.until = time.UnixMicro(until)
	} else if shown.until.IsZero() {
		d.Live = shown.Path
	}
	s := &summary{from: shown.from, until: shown.until, now: now, who: c.who,
		versions: make(map[string]bool)}
	changes, err := c.o.Names.History(ctx, "", historyChanges)
	if err != nil {
		return err
	}
	for _, change := range changes {
		s.versions[change.Cid] = true
	}
	if s.until.IsZero() {
		s.until = now.Add(time.Minute) // the leader's clock may be ahead
	}
	if err := c.o.Events.EventsBefore(r.Context(), s.until, s.add); err != nil {
		return err
	}
	s.addChanges(c.nameLines(r, changes, now))
	if s.more {
		query.Set("until", strconv.FormatInt(s.oldest.UnixMicro(), 10))
		d.Earlier = historyRoot + "?" + query.Encode()
		s.from = s.oldest
	}
	outages, err := c.o.Outages.Ask(r.Context())
	if err != nil {
		return err
	}
	s.addOutages(mergeOutages(outages, o), o)
	d.Days = s.days()
	return c.show(w, r, http.StatusOK, "history", "History", d)
}

// periods returns the time spans, with the chosen one marked.
func periods(chosen string, now time.Time) []period {
	today := time.Date(now.Year(), now.Month(), now.Day(), 0, 0, 0, 0, now.Location())
	list := []period{
		{Title: "Latest"},
		{Path: "today", Title: "Today", from: today},
		{Path: "yesterday", Title: "Yesterday", from: today.AddDate(0, 0, -1), until: today},
		{Path: "week", Title: "Last 7 days", from: today.AddDate(0, 0, -7)},
	}
	found := false
	for i := range list {
		p := &list[i]
		p.Chosen = p.Path == chosen
		found = found || p.Chosen
		if p.Path == "" {
			p.Path = historyRoot
		} else {
			p.Path = historyRoot + "?" + url.Values{"period": {p.Path}}.Encode()
		}
	}
	list[0].Chosen = list[0].Chosen || !found
	return list
}

// zoneCookie has the browser's offset from UTC in minutes. console.js sets it.
const zoneCookie = "zone"

// zoneOf returns the time zone of the browser, or UTC if it is unknown.
func zoneOf(r *http.Request) *time.Location {
	cookie, err := r.Cookie(zoneCookie)
	if err != nil {
		return time.UTC
	}
	minutes, err := strconv.Atoi(cookie.Value)
	if err != nil || minutes == 0 || minutes < -24*60 || minutes > 24*60 {
		return time.UTC
	}
	name := "UTC" + time.Time{}.In(time.FixedZone("", minutes*60)).Format("-07:00")
	return time.FixedZone(name, minutes*60)
}

// who returns the name of an account, for people.
func (c *Console) who(account string) string {
	if account == "" {
		return "Operator"
	}
	return c.o.AccountName(account)
}

// mergeOutages merges the outages that the members have recorded. Members notice the same outage at
// slightly different times.
func mergeOutages(seen member.Answers[[]wire.Outage], o wire.Overview) (all []wire.Outage) {
	for _, a := range seen.All {
		for _, outage := range a.Value {
			if p, ok := o.Peer(outage.Peer); ok && outage.To.IsZero() && p.Answers() {
				outage.To = o.At // that member has not noticed its end yet
			}
			i := slices.IndexFunc(all, func(m wire.Outage) bool { return isSameOutage(m, outage) })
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
func isSameOutage(a, b wire.Outage) bool {
	const slack = 30 * time.Second
	return a.Peer == b.Peer && (a.To.IsZero() || b.From.Before(a.To.Add(slack))) &&
		(b.To.IsZero() || a.From.Before(b.To.Add(slack)))
}
