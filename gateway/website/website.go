// Package website has the conventions of static websites: the files _redirects and _headers, and
// the names of hidden and of hashed files. The gateway applies them, and publishing warns of
// mistakes.
//
// The parsers return the valid rules of a file together with its mistakes, so one wrong line need
// not disable the others. Parsed rules are immutable.
//
// Start reading at Redirects.Choose.
package website

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/underlay/underlay/internal/textfile"
)

// The files with rules, in the root of a website.
const (
	RedirectsFile = "_redirects"
	HeadersFile   = "_headers"
)

// FallbackPage is the page that some builds have for the routes of a single-page app. Their
// index.html works only as the home page.
const FallbackPage = "200.html"

const (
	// MaxSize is the maximum size in bytes of a file with rules under a published name.
	MaxSize = 2 << 20
	// specifiedSize is the maximum size of _redirects in the IPFS specification.
	specifiedSize = 64 << 10
	// maxMistakes bounds the mistakes of a file, because one mistake is often on every line.
	maxMistakes = 20
)

// Dialect selects the meaning of _redirects.
type Dialect uint8

// The dialects.
const (
	Published Dialect = iota // as on Netlify and Cloudflare Pages; for published names
	IPFSSpec                 // as in the IPFS specification; for CIDs and DNSLinks
)

// MaxSize returns the maximum size in bytes of a file with rules.
func (d Dialect) MaxSize() int {
	if d == IPFSSpec {
		return specifiedSize
	}
	return MaxSize
}

// Mistake is a line of a file that has no effect, or probably not the intended one.
type Mistake struct {
	File   string
	Line   int // from 1; 0: the whole file
	Reason string
	// Exposes says that the line would protect files on another host, but leaves them public here.
	Exposes bool
}

// errUnprotected is a part of the error of each line that would protect files.
var errUnprotected = errors.New("everybody can read")

// Error implements error.
func (m Mistake) Error() string {
	if m.Line == 0 {
		return m.File + ": " + m.Reason
	}
	return fmt.Sprintf("%s: line %d: %s", m.File, m.Line, m.Reason)
}

// Check returns the mistakes in the text of RedirectsFile or HeadersFile under a published name, in
// the order of their lines. If there are more than 20, the last one counts the rest. The first
// MaxSize+1 bytes of a file are enough.
func Check(file string, text []byte) []Mistake {
	found := &mistakes{file: file}
	if file == HeadersFile {
		parseHeaders(text, found)
	} else {
		parseRedirects(text, Published, found).findLoops(found)
	}
	return found.list()
}

// mistakes collects the mistakes of one file.
type mistakes struct {
	file  string
	first []Mistake // by line
	count int
	// lastExposing is the last line that would protect files, or 0.
	lastExposing int
}

func (m *mistakes) add(line int, err error) {
	m.count++
	exposes := errors.Is(err, errUnprotected)
	if exposes {
		m.lastExposing = line
	}
	at, _ := slices.BinarySearchFunc(m.first, line, func(a Mistake, n int) int { return a.Line - n })
	if at < maxMistakes {
		m.first = slices.Insert(m.first, at,
			Mistake{m.file, line, fmt.Sprintf("%.200s", err), exposes})
		m.first = m.first[:min(len(m.first), maxMistakes)]
	}
}

func (m *mistakes) list() []Mistake {
	if m.count > maxMistakes {
		rest := &m.first[maxMistakes-1]
		rest.Reason = fmt.Sprintf("this line and %d later ones have no effect either; correct the "+
			"others to see why", m.count-maxMistakes)
		if rest.Exposes = m.lastExposing >= rest.Line; rest.Exposes {
			rest.Reason += fmt.Sprintf(". Line %d would protect files, which %v", m.lastExposing,
				errUnprotected)
		}
	}
	return m.first
}

var errEncoding = errors.New("the text is not in UTF-8; save the file in that encoding")

// eachLine calls parse for the lines that are neither empty nor comments, and collects its errors.
func eachLine(data []byte, d Dialect, found *mistakes, parse func(n int, line string) error) {
	if len(data) > d.MaxSize() {
		found.add(0, fmt.Errorf("%s file size cannot exceed %d bytes, so none of its rules apply; "+
			"replace similar lines with one that has a *", found.file[1:], d.MaxSize()))
		return
	}
	data = textfile.ToUTF8(data)
	if bytes.IndexByte(data[:min(len(data), 2)], 0) >= 0 { // UTF-16 without a byte-order mark
		found.add(0, errEncoding)
		return
	}
	n := 0
	for line := range strings.Lines(strings.NewReplacer("\r\n", "\n", "\r", "\n").
		Replace(string(data))) {
		n++
		switch line = strings.TrimSpace(line); {
		case line == "" || line[0] == '#':
		case d == Published && (!utf8.ValidString(line) || strings.Contains(line, "\x00")):
			found.add(n, errEncoding)
		default:
			if err := parse(n, line); err != nil {
				found.add(n, err)
			}
		}
	}
}

// IsHidden reports whether publishing leaves out a path such as .git/config or .env. The path is
// relative to the website's root, with slashes. The folder .well-known is published.
func IsHidden(path string) bool {
	return slices.ContainsFunc(strings.Split(path, "/"), func(part string) bool {
		return strings.HasPrefix(part, ".") && part != ".well-known"
	})
}
