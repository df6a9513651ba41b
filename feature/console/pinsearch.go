package console

import (
	"net/url"
	"strings"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/parse"
	"github.com/underlay/underlay/peer/pins"
)

const pinsRoot = Root + "pins"

// pinSearch is a search in the content list. It is encoded in the list's URL.
type pinSearch struct {
	Text    string // the search text: words of a name or of metadata, part of a CID, or KEY=VALUE
	Project string
	State   string // the state to filter by: a Value from pinFilters
	Sort    string // the sort order: a Value from pinSorts
	Name    string // a prefix of the name, with which the card of a mirror selects its pieces
	// After and Before are cursors. The page has the pins after or before that position.
	After, Before string

	// reports whether the list omits a pin, such as an object; may be nil
	hides func(clusterapi.Pin) bool
}

// projectKey is the metadata key that groups pins into projects.
const projectKey = "project"

const bySize, byName = "size", "name"

// pinSorts lists the sort orders of the content list.
func pinSorts() []option {
	return []option{{"", "Newest first"}, {byName, "By name"}, {bySize, "Largest first"}}
}

// pinFilter selects pins by their state.
type pinFilter struct {
	Value, Title string
	// unfinished is a bit mask of statuses. A pin matches if it has one of them on any peer. The mask
	// is 0 for the filters "Any state" and "Held".
	unfinished clusterapi.TrackerStatus
}

// heldFilter is the value of the filter "Held", which selects pins that no reachable holder
// still has to fetch.
const heldFilter = "held"

func pinFilters() []pinFilter {
	const waiting, fetching, failed = clusterapi.TrackerStatusPinQueued,
		clusterapi.TrackerStatusPinning, clusterapi.TrackerStatusPinError
	return []pinFilter{
		{"", "Any state", 0},
		{heldFilter, "Held", 0},
		{"unfinished", "Not held yet", waiting | fetching | failed},
		{"waiting", "Waiting", waiting},
		{"fetching", "Fetching", fetching},
		{"error", "Failing", failed},
	}
}

// readSearch decodes a search. It refuses the filters cid and meta, because an action on all
// results would otherwise reach the pins that they exclude.
func readSearch(q url.Values) (pinSearch, error) {
	if q.Has("cid") || q.Has("meta") {
		return pinSearch{}, badRequest("the list has no filters cid and meta; search for the CID, or " +
			"for KEY=VALUE")
	}
	return pinSearch{
		Text: strings.TrimSpace(q.Get("q")), Project: q.Get("project"), State: q.Get("state"),
		Sort: q.Get("sort"), Name: q.Get("name"), After: q.Get("after"), Before: q.Get("before"),
	}, nil
}

// HasCriteria reports whether the user has entered a search text or chosen a filter.
func (s pinSearch) HasCriteria() bool {
	return s.Text+s.Project+s.State+s.Name != ""
}

// needsSort reports whether the console has to collect and sort all matches for the first page.
func (s pinSearch) needsSort() bool {
	if s.Mirror() != "" && s.Text == "" && s.Sort != bySize {
		return false // the index by name has the pieces of a mirror side by side
	}
	return s.State == "" && (s.Sort == bySize || s.HasCriteria())
}

// query converts a search to a query of the pinset, and a filter on the state of the pins.
func (s pinSearch) query() (pins.Query, pinFilter, error) {
	q := pins.Query{NamePrefix: s.Name, Meta: make(map[string]string), Keep: s.predicate()}
	if s.Project != "" {
		// Put the project into the query, so that the scan uses the metadata index.
		q.Meta[projectKey] = s.Project
	}
	for _, f := range pinFilters() {
		if f.Value == s.State {
			return q, f, nil
		}
	}
	return q, pinFilter{}, badRequest("unknown state %q", s.State)
}

// predicate returns a function that reports whether a pin matches the search's project and text,
// and is not excluded by s.hides.
func (s pinSearch) predicate() func(clusterapi.Pin) bool {
	hasText := pinMatcher(s.Text)
	return func(p clusterapi.Pin) bool {
		return (s.Project == "" || p.Metadata[projectKey] == s.Project) && hasText(p) &&
			(s.hides == nil || !s.hides(p))
	}
}

// pinMatcher returns a function that searches the name, the metadata and the CID of a pin.
func pinMatcher(text string) func(clusterapi.Pin) bool {
	words := newMatcher(text)
	wantedKey, wantedValue, isPair := strings.Cut(fold(text), "=")
	valueWords := newMatcher(wantedValue)
	return func(p clusterapi.Pin) bool {
		if text == "" {
			return true
		}
		texts := []string{p.Name}
		for key, value := range p.Metadata {
			if isPair && fold(key) == wantedKey && valueWords.matches(value) {
				return true
			}
			if key != api.AutoNameKey {
				texts = append(texts, key, value)
			}
		}
		return words.matches(texts...) || hasCIDPart(p, text)
	}
}

// hasCIDPart reports whether a text is a substring of a pin's CID, or an abbreviation such as
// bafkre…4s52zy.
func hasCIDPart(p clusterapi.Pin, text string) bool {
	start, end, isShort := strings.Cut(text, "…") // pages abbreviate CIDs with an ellipsis
	if !isShort && (len(text) < minCIDPart || strings.ContainsAny(text, " ._-")) {
		return false
	}
	c := p.Cid.String()
	return isShort && strings.HasPrefix(c, start) && strings.HasSuffix(c, end) ||
		!isShort && strings.Contains(c, text)
}

// minCIDPart is the minimum length of a text that is searched for in CIDs.
const minCIDPart = 6

// url returns the URL of the list with this search.
func (s pinSearch) url() string {
	q := make(url.Values)
	for key, value := range map[string]string{
		"q": s.Text, "project": s.Project, "state": s.State, "sort": s.Sort,
		"name": s.Name, "after": s.After, "before": s.Before,
	} {
		if value != "" {
			q.Set(key, value)
		}
	}
	if len(q) == 0 {
		return pinsRoot
	}
	return pinsRoot + "?" + q.Encode()
}

// pageURL returns the URL of another page of the same search.
func (s pinSearch) pageURL(after, before string) string {
	s.After, s.Before = after, before
	return s.url()
}

// findCID finds the CID in a pasted text, such as a link. For a path, it returns the root CID.
func findCID(text string) (c clusterapi.Cid, ok bool) {
	p, err := parse.Path(text)
	if err == nil {
		c, err = clusterapi.DecodeCid(p.Segments()[1])
	}
	return c, err == nil
}
