package console

import (
	"slices"
	"strings"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/feature/s3/buckets"
	"github.com/underlay/underlay/internal/human"
)

const (
	// maxGroupGap is the longest pause between two events that share a line of the history.
	maxGroupGap = 10 * time.Minute
	// namedPins is how many pins a history line lists by name. Further pins are only counted.
	namedPins = 3
	// distinctPins is how many CIDs a history line remembers, to avoid counting a pin twice.
	distinctPins = 1000
)

// historyLine is an outage, a change of a name, or a group of similar events.
type historyLine struct {
	Icon, Class string
	When        string
	Pins        []*namedPin
	More        int // how many further pins the events concern, beyond those in Pins
	What        string
	Who         string
	// Was and Undo are set for changes of names: the name's earlier title, and the JSON request that
	// undoes the change.
	Was, Undo string
	from, to  time.Time
	cids      map[string]bool
}

// namedPin is a link to a pin.
type namedPin struct{ CID, Path, Name string }

// historyBuilder groups events into the lines of one page of the history. It takes the events from
// the latest to the earliest.
type historyBuilder struct {
	from, until, now time.Time
	who              func(account string) string
	versions         map[string]bool // the CIDs of versions of names; the history omits their events

	lines    []*historyLine
	latest   map[string]*historyLine // the open history line, by event type, user and bucket
	nameless map[string][]*namedPin  // the pins in history lines that still have no name, by CID
	seen     int
	oldest   time.Time
	more     bool // earlier events remain for another page
}

// add adds a change of the pinset. It returns false when the page is full.
func (h *historyBuilder) add(e api.Event) bool {
	if e.At.Before(h.from) {
		return false
	}
	if e.Name == uploadPin {
		h.removePin(e)
	}
	if e.Name == uploadPin || h.versions[e.Cid] {
		return true
	}
	bucket, isObject := bucketNamed(e.Name)
	if isObject {
		h.removePin(e)
	}
	// The history omits private uploads.
	if strings.HasPrefix(bucket, buckets.PersonalPrefix) && isObject {
		return true
	}
	key := e.Type + " " + e.By
	if isObject {
		key += " " + bucket
	}
	line := h.latest[key]
	begins := line == nil || line.from.Sub(e.At) > maxGroupGap
	full := h.seen >= historyEvents || begins && len(h.lines) >= historyLines
	h.more = full && !e.At.Equal(h.oldest)
	// The history page is full. Events with the same time are never split across pages.
	if h.more {
		return false
	}
	if begins {
		line = h.newLine(e)
		h.lines = append(h.lines, line)
		h.latest[key] = line
	}
	h.oldest = e.At
	line.from = e.At
	if !isObject {
		h.addPin(line, e)
	}
	h.seen++
	return true
}

// newLine starts a history line for an event and for similar earlier ones. A line about objects
// names only their bucket.
func (h *historyBuilder) newLine(e api.Event) *historyLine {
	line := &historyLine{Icon: "add", What: "pinned", to: e.At, cids: make(map[string]bool)}
	if e.By != "" { // some events have no known author
		line.Who = h.who(e.By)
	}
	if bucket, ok := bucketNamed(e.Name); ok {
		line.Icon = "archive"
		line.What = "changed"
		line.Pins = []*namedPin{{Path: bucketPath(bucket, ""), Name: "the bucket " + bucket}}
	}
	switch {
	case e.Type == api.EventUnpinned:
		line.Icon = "remove"
		line.What = "unpinned"
	case e.By == authz.ByCluster:
		line.Icon = "retry"
		line.What = "moved to other peers"
		line.Who = ""
	}
	return line
}

// addPin adds the pin of an event to a history line. An unpin event omits the pin's name; the name
// is filled in later, from the older event that created the pin.
func (h *historyBuilder) addPin(line *historyLine, e api.Event) {
	if e.Name != "" {
		for _, p := range h.nameless[e.Cid] {
			p.Name = e.Name
		}
		delete(h.nameless, e.Cid)
	}
	if line.cids[e.Cid] {
		return
	}
	if len(line.cids) < distinctPins {
		line.cids[e.Cid] = true
	}
	if len(line.Pins) == namedPins {
		line.More++
		return
	}
	pin := &namedPin{CID: e.Cid, Path: pinsRoot + "/" + e.Cid, Name: e.Name}
	line.Pins = append(line.Pins, pin)
	if e.Name == "" {
		h.nameless[e.Cid] = append(h.nameless[e.Cid], pin)
	}
}

// removePin removes a temporary pin or an object from the history lines that already list it.
// Events are read newest first, and an unpin event omits the pin's name. Such a pin is therefore
// only recognized later, at the event that created it.
func (h *historyBuilder) removePin(e api.Event) {
	for _, line := range h.lines {
		if !line.cids[e.Cid] {
			continue
		}
		if i := slices.IndexFunc(line.Pins, func(p *namedPin) bool { return p.CID == e.Cid }); i >= 0 {
			line.Pins = slices.Delete(line.Pins, i, i+1)
		} else {
			line.More--
		}
		// Drop the CID, so that an earlier event of this pin cannot lower the pin count twice.
		delete(line.cids, e.Cid)
	}
}

// addChanges adds the name changes within the page's time span, until the page is full.
func (h *historyBuilder) addChanges(lines []*historyLine) {
	lines = slices.DeleteFunc(lines, func(l *historyLine) bool {
		return l.to.Before(h.from) || !l.to.Before(h.until) || h.more && l.to.Before(h.oldest)
	})
	if len(lines) > historyLines {
		h.more = true
		h.oldest = lines[historyLines-1].to
	}
	h.lines = slices.DeleteFunc(append(h.lines, lines...), func(l *historyLine) bool {
		return len(l.Pins)+l.More == 0 || h.more && l.to.Before(h.oldest)
	})
}

// addOutages adds the outages within the page's time span.
func (h *historyBuilder) addOutages(outages []api.Outage, o api.Overview) {
	for _, outage := range outages {
		end := outage.To
		if end.IsZero() {
			end = h.now
		}
		if end.Before(h.from) || outage.From.After(h.until) {
			continue
		}
		h.lines = append(h.lines, &historyLine{Icon: "warn", Class: "warn", from: outage.From,
			to: outage.From, What: outageText(outage, human.Duration(end.Sub(outage.From)), o)})
	}
}

// outageText returns the sentence that describes an outage in the history. The argument length is
// its formatted duration.
func outageText(outage api.Outage, length string, o api.Overview) string {
	name := "A former peer"
	if peer, ok := o.Peer(outage.Peer); ok {
		name = peer.Label()
	}
	switch {
	case outage.Peer == "" && outage.To.IsZero():
		return "There has been no leader for " + length + ", so nothing can be changed."
	case outage.Peer == "":
		return "There was no leader for " + length + ", so nothing could be changed."
	case outage.To.IsZero():
		return name + " has been down for " + length + "."
	}
	return name + " was down for " + length + "."
}

// days groups the lines by day, the latest first.
func (h *historyBuilder) days() (days []historyDay) {
	slices.SortStableFunc(h.lines, func(a, b *historyLine) int { return b.to.Compare(a.to) })
	for _, l := range h.lines {
		from, to := l.from.In(h.now.Location()), l.to.In(h.now.Location())
		l.When = to.Format("15:04")
		if start := from.Format("15:04"); start != l.When {
			l.When = start + "–" + l.When
		}
		title := h.dayOf(to)
		if len(days) == 0 || days[len(days)-1].Title != title {
			days = append(days, historyDay{Title: title})
		}
		day := &days[len(days)-1]
		day.Lines = append(day.Lines, *l)
	}
	return days
}

// dayOf returns the heading for a day, such as Today.
func (h *historyBuilder) dayOf(t time.Time) string {
	switch t.Format(time.DateOnly) {
	case h.now.Format(time.DateOnly):
		return "Today"
	case h.now.AddDate(0, 0, -1).Format(time.DateOnly):
		return "Yesterday, " + t.Format("2 January")
	}
	if t.Year() != h.now.Year() {
		return t.Format("2 January 2006")
	}
	return t.Format("Monday, 2 January")
}
