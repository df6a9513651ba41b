package website

import (
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
)

// pattern is a decoded path with stars, and with placeholders such as :year before the first star.
type pattern string

var errHost = errors.New("rules for a host name are not supported; " +
	"remove the line, or write only the path if it suits all addresses of the website")

func parsePattern(text string, d Dialect) (pattern, error) {
	decoded, err := url.PathUnescape(text)
	switch {
	case strings.HasPrefix(text, "http://") || strings.HasPrefix(text, "https://"):
		return "", errHost
	case !strings.HasPrefix(text, "/"):
		return "", fmt.Errorf("the path %q must begin with /", text)
	case err != nil:
		return "", fmt.Errorf("the path %q has a stray %%; write it as %%25", text)
	case d == IPFSSpec:
		return pattern(decoded), nil
	case strings.Contains(text, "?"):
		return "", errQuery
	case strings.Contains(text, "#"):
		return "", fmt.Errorf("the path %q never matches, because browsers do not send the part "+
			"after #", text)
	}
	starred := false
	for part := range strings.SplitSeq(decoded, "/") {
		starred = starred || strings.Contains(part, "*")
		if isPlaceholder(part) && (starred || strings.ContainsAny(part[1:], ":(")) {
			return "", fmt.Errorf("the placeholder %q is not supported; write one between two "+
				"slashes and before any *, as in /blog/:year/*", part)
		}
	}
	return pattern(decoded), nil
}

func isPlaceholder(part string) bool { return len(part) > 1 && part[0] == ':' }

// isExact reports whether the pattern has neither stars nor placeholders.
func (p pattern) isExact() bool { return p.folder() == strings.TrimSuffix(string(p), "/") }

// folder returns the parts before the first one with a star or placeholder, without a final slash.
func (p pattern) folder() string {
	end := 0
	for part := range strings.SplitSeq(string(p[1:]), "/") {
		if isPlaceholder(part) || strings.Contains(part, "*") {
			break
		}
		end += 1 + len(part)
	}
	return strings.TrimSuffix(string(p[:end]), "/")
}

// value is the text that a placeholder has matched.
type value struct{ name, text string }

// splat is the placeholder for the first star.
const splat = ":splat"

// match returns the values of the placeholders, if the path matches. A final slash makes no
// difference, so /blog/* matches /blog too. A star at the end takes that slash.
func (p pattern) match(path string) (values []value, ok bool) {
	for rest := string(p); rest != ""; {
		want, after, _ := strings.Cut(rest, "/")
		if strings.Contains(want, "*") {
			text, ok := matchStars(rest, path)
			return append(values, value{splat, text}), ok
		}
		var got string
		got, path, _ = strings.Cut(path, "/")
		if isPlaceholder(want) {
			name, _, _ := strings.Cut(want, ".") // as in :title.html
			text, ends := strings.CutSuffix(got, want[len(name):])
			if !ends || text == "" {
				return nil, false
			}
			values = append(values, value{name, text})
		} else if got != want {
			return nil, false
		}
		rest = after
	}
	return values, path == ""
}

// matchStars matches a path against a text with stars, and returns the value of the first one.
func matchStars(stars, path string) (first string, ok bool) {
	if !strings.HasSuffix(stars, "*") {
		stars = strings.TrimSuffix(stars, "/")
		path = strings.TrimSuffix(path, "/")
	}
	begin := strings.IndexByte(stars, '*')
	end := strings.LastIndexByte(stars, '*')
	path, begins := strings.CutPrefix(path, stars[:begin])
	path, ends := strings.CutSuffix(path, stars[end+1:])
	if !begins || !ends {
		return "", false
	}
	first = path
	taken := false
	for between := range strings.SplitSeq(stars[begin:end], "*") {
		var before string
		if before, path, ok = strings.Cut(path, between); !ok {
			return "", false
		}
		if between != "" && !taken {
			first, taken = before, true
		}
	}
	return first, true
}

// maxPlaceholders bounds the placeholders in a target or header, and so its length.
const maxPlaceholders = 32

// fill replaces the placeholders in a text with their escaped values.
func fill(text string, values []value, escape func(string) string) string {
	if !slices.ContainsFunc(values, func(v value) bool { return strings.Contains(text, v.name) }) {
		return text
	}
	var pairs []string
	longestFirst := func(a, b value) int { return len(b.name) - len(a.name) } // :idx is not :id
	for _, v := range slices.SortedStableFunc(slices.Values(values), longestFirst) {
		escaped := strings.ReplaceAll(escape(v.text), "%2F", "/")
		pairs = append(pairs, v.name, strings.ReplaceAll(escaped, ":", "%3A"))
	}
	return strings.NewReplacer(pairs...).Replace(text)
}
