package website

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
)

// maxPlaceholders bounds the placeholders in a target, and so its length.
const maxPlaceholders = 32

// Redirect is a line of _redirects: FROM TO [STATUS[!]].
type Redirect struct {
	Line   int
	Status int  // 3xx redirects; any other serves the target's file with this status
	Forced bool // it also applies to paths that exist
	from   pattern
	to     string
}

// ParseRedirects parses a _redirects file.
func ParseRedirects(text []byte) (rules []Redirect, mistakes []Mistake) {
	mistakes = eachLine(RedirectsFile, text, func(n int, line string) error {
		rule, err := parseRedirect(strings.Fields(line))
		if err != nil {
			return err
		}
		rule.Line = n
		rules = append(rules, rule)
		return nil
	})
	return rules, mistakes
}

func parseRedirect(fields []string) (r Redirect, err error) {
	if i := slices.IndexFunc(fields, func(f string) bool { return f[0] == '#' }); i >= 0 {
		fields = fields[:i]
	}
	if len(fields) < 2 || len(fields) > 3 {
		return r, errors.New("write a path, a target and an optional status, such as /old /new 301")
	}
	r.from, err = parsePattern(fields[0])
	if err != nil {
		return r, err
	}
	r.to = fields[1]
	r.Status = http.StatusMovedPermanently
	to, err := url.Parse(r.to)
	if err != nil || r.to[0] != '/' &&
		!slices.Contains([]string{"http", "https", "ipfs", "ipns"}, to.Scheme) {
		return r, fmt.Errorf("the target %q must be a path or URL that begins with / or https://", r.to)
	}
	if strings.Count(r.to, ":") > maxPlaceholders {
		return r, fmt.Errorf("the target has more than %d placeholders", maxPlaceholders)
	}
	if len(fields) == 3 {
		r.Forced = strings.HasSuffix(fields[2], "!")
		r.Status, _ = strconv.Atoi(strings.TrimSuffix(fields[2], "!")) // 0 is refused below
	}
	if known := []int{200, 301, 302, 303, 307, 308, 404, 410, 451}; !slices.Contains(known, r.Status) {
		return r, fmt.Errorf("the status %q is none of %v", fields[2], known)
	}
	return r, nil
}

// Proxies reports whether the rule would proxy to another server. The gateway skips such rules.
func (r Redirect) Proxies() bool { return r.Status/100 != 3 && r.to[0] != '/' }

// Target returns the encoded target for a decoded path, if the rule matches it.
func (r Redirect) Target(path string) (string, bool) {
	values, ok := r.from.match("/" + strings.Trim(path, "/"))
	if !ok {
		return "", false
	}
	// :idx must not be mistaken for :id.
	slices.SortStableFunc(values, func(a, b [2]string) int { return len(b[0]) - len(a[0]) })
	fill := func(text string, escape func(string) string) string {
		var pairs []string
		for _, v := range values {
			value := strings.ReplaceAll(escape(v[1]), "%2F", "/")
			pairs = append(pairs, v[0], strings.ReplaceAll(value, ":", "%3A"))
		}
		return strings.NewReplacer(pairs...).Replace(text)
	}
	place, query, hasQuery := strings.Cut(r.to, "?")
	place = fill(place, url.PathEscape)
	if strings.HasPrefix(place, "//") && !strings.HasPrefix(r.to, "//") {
		place = "/" + strings.TrimLeft(place, "/") // visitors must not choose another host
	}
	if hasQuery {
		place += "?" + fill(query, url.QueryEscape)
	}
	return place, true
}
