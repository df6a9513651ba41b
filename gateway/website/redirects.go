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

// Redirects are the rules of a _redirects file. The zero value has none.
type Redirects struct {
	rules   []Redirect
	index   index
	dialect Dialect
}

// Redirect is a line of _redirects: FROM TO [STATUS[!]].
type Redirect struct {
	from         pattern
	to           string
	line, status int
	forced       bool // it also applies to paths that have a file
}

// ParseRedirects returns the valid lines of a published name's _redirects file.
func ParseRedirects(text []byte) ([]Redirect, []Mistake) {
	all, mistakes := IndexRedirects(text, Published)
	return all.rules, mistakes
}

// IndexRedirects parses a _redirects file for [Redirects.Choose].
func IndexRedirects(text []byte, d Dialect) (*Redirects, []Mistake) {
	found := &mistakes{file: RedirectsFile}
	rules := parseRedirects(text, d, found)
	return rules, found.list()
}

func parseRedirects(text []byte, d Dialect, found *mistakes) *Redirects {
	all := &Redirects{dialect: d}
	eachLine(text, d, found, func(n int, line string) error {
		r, err := parseRedirect(strings.Fields(line), d)
		switch {
		case errors.Is(err, errProxy) && d == IPFSSpec: // the line is valid there
			return nil
		case err != nil:
			return err
		}
		if err := all.index.add(r.from); err != nil {
			return err
		}
		r.line = n
		all.rules = append(all.rules, r)
		return nil
	})
	return all
}

var (
	errQuery = errors.New("rules for a query are not supported; match only the path, " +
		"and the redirect keeps the query")
	errProxy = errors.New("fetching pages from other servers is not supported; " +
		"redirect with the status 302")
)

func parseRedirect(fields []string, d Dialect) (r Redirect, err error) {
	if i := slices.IndexFunc(fields, func(f string) bool { return f[0] == '#' }); i >= 0 {
		fields = fields[:i]
	}
	if err := refuseConditions(fields[1:]); err != nil {
		return r, err
	}
	if len(fields) < 2 || len(fields) > 3 {
		return r, errors.New("write a path, a target and an optional status, such as /old /new 301")
	}
	r = Redirect{to: fields[1], status: http.StatusMovedPermanently}
	if r.from, err = parsePattern(fields[0], d); err != nil {
		return r, err
	}
	if strings.Count(string(r.from), "*") > 1 {
		return r, fmt.Errorf("the path %q has more than one *", fields[0])
	}
	to, err := url.Parse(r.to)
	if err != nil || r.to[0] != '/' &&
		!slices.Contains([]string{"http", "https", "ipfs", "ipns"}, to.Scheme) {
		return r, fmt.Errorf("the target %q must be a path or URL that begins with / or https://", r.to)
	}
	if strings.Count(r.to, ":") > maxPlaceholders {
		return r, fmt.Errorf("the target has more than %d placeholders", maxPlaceholders)
	}
	if len(fields) == 3 {
		if r.status, r.forced, err = parseStatus(fields[2], d); err != nil {
			return r, err
		}
	}
	if r.status/100 != 3 && (r.to[0] != '/' || to.Host != "" && d == Published) {
		return r, errProxy
	}
	return r, nil
}

// refuseConditions returns an error if a field after the path has the form NAME=VALUE.
func refuseConditions(fields []string) error {
	if slices.ContainsFunc(fields, isRole) {
		return fmt.Errorf("the condition Role is not supported, so %w these files; do not publish "+
			"private ones", errUnprotected)
	}
	for i, field := range fields {
		name, _, isCondition := strings.Cut(field, "=")
		switch {
		case !isCondition || strings.Contains(name, "/"):
		case i == 0:
			return errQuery
		default:
			return fmt.Errorf("the condition %s is not supported; all visitors get the same rules", name)
		}
	}
	return nil
}

func isRole(field string) bool {
	name, _, isCondition := strings.Cut(field, "=")
	return isCondition && strings.EqualFold(name, "Role")
}

func parseStatus(field string, d Dialect) (status int, forced bool, err error) {
	known := []int{200, 301, 302, 303, 307, 308, 403, 404, 410, 451}
	if d == IPFSSpec {
		known = slices.DeleteFunc(known, func(s int) bool { return s == http.StatusForbidden })
	}
	number, forced := strings.CutSuffix(field, "!")
	status, _ = strconv.Atoi(number) // 0 is refused below
	switch {
	case !slices.Contains(known, status):
		return 0, false, fmt.Errorf("the status %q is not supported; use one of %v", field, known)
	case forced && d == IPFSSpec:
		return 0, false, errors.New("forced redirects work only under a published name")
	}
	return status, forced, nil
}

// Memory estimates the bytes that the rules use in addition to the text of their file.
func (all *Redirects) Memory() int { return len(all.rules) * ruleMemory }

// Target returns the encoded target for a decoded path of a published name, if the rule matches it.
func (r Redirect) Target(path string) (string, bool) { return r.target(path, Published) }

func (r Redirect) target(path string, d Dialect) (string, bool) {
	if d == IPFSSpec {
		path = "/" + strings.Trim(path, "/")
	}
	values, ok := r.from.match(path)
	if !ok {
		return "", false
	}
	end := strings.IndexAny(r.to+"?", "?#")
	if last := len(values) - 1; last >= 0 && values[last].name == splat {
		switch {
		case d == IPFSSpec && values[last].text == "" && r.from != "/*" &&
			strings.HasSuffix(string(r.from), "/*"): // /blog/* does not match /blog there
			return "", false
		case strings.Contains(r.to[:end], splat) && !strings.HasSuffix(r.to[:end], splat):
			values[last].text = strings.TrimSuffix(values[last].text, "/") // as in /:splat.html
		}
	}
	place, query, hasQuery := strings.Cut(r.to, "?")
	place = fill(place, values, url.PathEscape)
	if hasDotDot(place) && !hasDotDot(r.to[:end]) { // as /old-* would for /old-../other
		return "", false
	}
	if strings.HasPrefix(place, "//") && !strings.HasPrefix(r.to, "//") {
		place = "/" + strings.TrimLeft(place, "/") // visitors must not choose another host
	}
	if hasQuery {
		place += "?" + fill(query, values, url.QueryEscape)
	}
	return place, true
}

// hasDotDot reports whether the path of a target has the part "..".
func hasDotDot(target string) bool {
	path, _, _ := strings.Cut(target, "#")
	return strings.Contains(path+"/", "/../")
}
