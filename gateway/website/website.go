// Package website parses the files _redirects and _headers of a website, for the gateway and for
// warnings to the publisher.
//
// The parsers return the valid rules of a file together with its mistakes, so one wrong line need
// not disable the others.
package website

import (
	"fmt"
	"net/url"
	"strings"
)

// The files with rules, in the root of a website, and their maximum size in bytes.
const (
	RedirectsFile = "_redirects"
	HeadersFile   = "_headers"
	MaxSize       = 64 << 10
)

// Mistake is a line of a file that has no effect.
type Mistake struct {
	File   string
	Line   int // from 1; 0: the whole file
	Reason string
}

// Error implements error.
func (m Mistake) Error() string {
	if m.Line == 0 {
		return m.File + ": " + m.Reason
	}
	return fmt.Sprintf("%s: line %d: %s", m.File, m.Line, m.Reason)
}

// Check returns the mistakes in the text of RedirectsFile or HeadersFile. The first MaxSize+1 bytes
// of a file are enough.
func Check(file string, text []byte) (mistakes []Mistake) {
	if file == HeadersFile {
		_, mistakes = ParseHeaders(text)
		return mistakes
	}
	rules, mistakes := ParseRedirects(text)
	for _, r := range rules {
		if r.Proxies() {
			mistakes = append(mistakes, Mistake{file, r.Line,
				"the gateway fetches no pages of other servers; redirect with the status 302"})
		}
	}
	return mistakes
}

// eachLine calls parse for the lines that are neither empty nor comments, and collects its errors.
func eachLine(file string, text []byte, parse func(n int, line string) error) (all []Mistake) {
	if len(text) > MaxSize {
		return []Mistake{{file, 0, fmt.Sprintf("%s file size cannot exceed %d bytes", file[1:], MaxSize)}}
	}
	for i, line := range strings.Split(strings.TrimPrefix(string(text), "\ufeff"), "\n") {
		line = strings.TrimSpace(line)
		if line == "" || line[0] == '#' {
			continue
		}
		if err := parse(i+1, line); err != nil {
			all = append(all, Mistake{file, i + 1, err.Error()})
		}
	}
	return all
}

// pattern is a decoded path with placeholders such as :year, and at most one star.
type pattern string

func parsePattern(text string) (pattern, error) {
	decoded, err := url.PathUnescape(text)
	switch {
	case !strings.HasPrefix(text, "/"):
		return "", fmt.Errorf("the path %q must begin with /", text)
	case err != nil:
		return "", fmt.Errorf("the path %q has a stray %%; write it as %%25", text)
	case strings.Count(decoded, "*") > 1:
		return "", fmt.Errorf("the path %q has more than one *", text)
	}
	return pattern(decoded), nil
}

// match returns the names and values of the placeholders, if the path matches. The star is :splat.
// A final slash makes no difference, except before a star.
func (p pattern) match(path string) (values [][2]string, ok bool) {
	for rest, more := string(p), true; rest != ""; {
		want, after, _ := strings.Cut(rest, "/")
		if strings.Contains(want, "*") {
			prefix, suffix, _ := strings.Cut(rest, "*")
			splat, begins := strings.CutPrefix(path, prefix)
			splat, ends := strings.CutSuffix(splat, suffix)
			return append(values, [2]string{":splat", splat}), more && begins && ends
		}
		var got string
		got, path, more = strings.Cut(path, "/")
		if len(want) > 1 && want[0] == ':' && got != "" {
			values = append(values, [2]string{want, got})
		} else if got != want {
			return nil, false
		}
		rest = after
	}
	return values, path == ""
}
