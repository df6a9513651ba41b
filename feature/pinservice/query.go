package pinservice

import (
	"bytes"
	"encoding/json"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/internal/parse"
)

// Limits set by the specification.
const (
	maxName      = 255 // characters
	maxOrigins   = 20
	maxMeta      = 1000
	maxCids      = 10
	maxLimit     = 1000
	defaultLimit = 10
)

// filters lists the specification's parameters of GET /pins.
func filters() []string {
	return []string{"cid", "name", "match", "status", "before", "after", "limit", "meta"}
}

// parameters lists the parameters whose misspellings are refused.
func parameters() []string { return append(filters(), "all-owners") }

// query selects the requests that meet all its conditions.
type query struct {
	cids          []clusterapi.Cid  // any of these, each once; none: all
	name          func(string) bool // nil: any name
	exactName     string            // the only name that matches, if there is just one
	meta          map[string]string // all of these
	pairs         [][]byte          // the encoded items of meta
	statuses      statusSet
	before, after time.Time // zero: unbounded
	limit         int
}

// parseQuery parses the parameters of GET /pins. Errors name the parameter.
func parseQuery(q url.Values) (query, error) {
	out := query{limit: defaultLimit}
	for _, parse := range []func(url.Values) error{
		out.parseCids, out.parseName, out.parseMeta, out.parseStatuses, out.parseTimes, out.parseLimit,
	} {
		if err := parse(q); err != nil {
			return out, err
		}
	}
	if out.statuses == 0 {
		out.statuses = allStatuses
		if len(out.cids) == 0 && out.name == nil && out.meta == nil {
			// According to the specification, a list without filters has only successful pins.
			out.statuses = statusSet(0).with(statusPinned)
		}
	}
	return out, nil
}

// listParam returns the values of a parameter, which are separated by commas or repeated.
func listParam(q url.Values, name string) []string {
	if strings.Join(q[name], "") == "" {
		return nil
	}
	return strings.Split(strings.Join(q[name], ","), ",")
}

// emptyFilter is the reason for refusing a filter whose value a program has left unset.
const emptyFilter = "is empty; to list all requests, leave it out"

func (pq *query) parseCids(q url.Values) error {
	cids := listParam(q, "cid")
	if len(cids) == 0 && q.Has("cid") {
		return badField("cid", emptyFilter)
	}
	if len(cids) > maxCids {
		return badField("cid", "%d CIDs, at most %d", len(cids), maxCids)
	}
	for _, s := range cids {
		c, err := parse.CID(s)
		if err != nil {
			return badField("cid", "%w", err)
		}
		if !slices.Contains(pq.cids, clusterapi.NewCid(c)) {
			pq.cids = append(pq.cids, clusterapi.NewCid(c))
		}
	}
	return nil
}

func (pq *query) parseName(q url.Values) error {
	name := q.Get("name")
	if n := utf8.RuneCountInString(name); n > maxName {
		return badField("name", "%d characters, at most %d", n, maxName)
	}
	var match func(string) bool
	folded := strings.ToLower(name)
	switch m := q.Get("match"); m {
	case "", "exact":
		match = func(s string) bool { return s == name }
		pq.exactName = name
	case "iexact":
		match = func(s string) bool { return strings.EqualFold(s, name) }
	case "partial":
		match = func(s string) bool { return strings.Contains(s, name) }
	case "ipartial":
		match = func(s string) bool { return strings.Contains(strings.ToLower(s), folded) }
	default:
		return badField("match", "%q is not exact, iexact, partial or ipartial", m)
	}
	if name != "" {
		pq.name = match
	} else if q.Has("name") && !strings.HasSuffix(q.Get("match"), "partial") {
		return badField("name", emptyFilter)
	}
	return nil
}

// parseMeta reads the specification's JSON object, and the JavaScript client's meta[KEY]=VALUE.
func (pq *query) parseMeta(q url.Values) error {
	if s := q.Get("meta"); s != "" {
		if err := json.Unmarshal([]byte(s), &pq.meta); err != nil || pq.meta == nil {
			return badField("meta", "%q is not a JSON object with strings", s)
		}
	}
	for name := range q {
		key, isItem := strings.CutPrefix(name, "meta[")
		if !isItem {
			continue
		}
		key = strings.TrimSuffix(key, "]")
		if value, given := pq.meta[key]; given && value != q.Get(name) {
			return badField("meta", "the key %.40q has two values; give only one", key)
		}
		if pq.meta == nil {
			pq.meta = make(map[string]string)
		}
		pq.meta[key] = q.Get(name)
	}
	if len(pq.meta) > maxMeta {
		return badField("meta", "%d items, at most %d", len(pq.meta), maxMeta)
	}
	for k, v := range pq.meta {
		pair, err := encodeJSON(map[string]string{k: v})
		if err != nil {
			return badField("meta", "%w", err)
		}
		pq.pairs = append(pq.pairs, bytes.Trim(pair, "{}\n"))
	}
	return nil
}

func (pq *query) parseStatuses(q url.Values) error {
	for _, s := range listParam(q, "status") {
		if !slices.Contains(statuses(), status(s)) {
			return badField("status", "%q is not queued, pinning, pinned or failed", s)
		}
		pq.statuses = pq.statuses.with(status(s))
	}
	return nil
}

func (pq *query) parseTimes(q url.Values) error {
	for name, to := range map[string]*time.Time{"before": &pq.before, "after": &pq.after} {
		s := q.Get(name)
		if s == "" {
			continue
		}
		t, err := human.ParseTime(s)
		if err != nil {
			return badField(name, "%q %w", s, err)
		}
		*to = t
	}
	// A JavaScript client truncates the time of a request that it has seen, and must not get that
	// request again.
	if countDecimals(q.Get("after")) == 3 {
		pq.after = pq.after.Add(time.Millisecond - time.Nanosecond)
	}
	return nil
}

// countDecimals returns the number of digits in the fraction of a time's seconds.
func countDecimals(text string) int {
	_, rest, _ := strings.Cut(strings.ReplaceAll(text, ",", "."), ".")
	return len(rest) - len(strings.TrimLeft(rest, "0123456789"))
}

func (pq *query) parseLimit(q url.Values) error {
	s := q.Get("limit")
	if s == "" {
		return nil
	}
	n, err := strconv.Atoi(s)
	if err != nil || n < 1 || n > maxLimit {
		return badField("limit", "%q is not a number from 1 to %d", s, maxLimit)
	}
	pq.limit = n
	return nil
}

// matches checks the name and metadata of a stored request.
func (pq *query) matches(r record) (bool, error) {
	if len(pq.meta) == 0 {
		return pq.matchesPin(r.pin), nil
	}
	for _, pair := range pq.pairs { // avoids decoding most records
		if !bytes.Contains(r.rest, pair) {
			return false, nil
		}
	}
	r, err := r.decodeRest()
	if err != nil {
		return false, err
	}
	return pq.matchesPin(r.pin), nil
}

// matchesPin checks name and metadata.
func (pq *query) matchesPin(p Pin) bool {
	for k, v := range pq.meta {
		if have, ok := p.Meta[k]; !ok || have != v {
			return false
		}
	}
	return pq.name == nil || pq.name(p.Name)
}

// includes reports whether a time is in the time range.
func (pq *query) includes(t time.Time) bool {
	return (pq.before.IsZero() || t.Before(pq.before)) && t.After(pq.after)
}

// keys returns the keys of the records in the time range. to is not included.
func (pq *query) keys() (from, to string) {
	from, to = recordSpace, recordSpace+"\x7f"
	if !pq.before.IsZero() {
		if micros := ceilMicro(pq.before); micros > 0 {
			from += timeKey(micros - 1)
		} else {
			from = to
		}
	}
	if micros := pq.after.UnixMicro(); !pq.after.IsZero() && micros >= 0 {
		to = recordSpace + timeKey(micros)
	}
	return from, to
}

// ceilMicro rounds up to a microsecond.
func ceilMicro(t time.Time) int64 {
	micros := t.UnixMicro()
	if time.UnixMicro(micros).Before(t) {
		micros++
	}
	return micros
}
