package website

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"unicode"

	"github.com/underlay/underlay/internal/cachetag"
)

// maxHeaderBytes bounds the headers that a website adds to one response.
const maxHeaderBytes = 64 << 10

// Headers are the rules of a _headers file: lines with a path, each followed by lines "Name: value"
// or "! Name". The latter cancels the values of earlier lines. The zero value has no rules.
type Headers struct {
	blocks []block
	index  index
	count  int // of the headers in all blocks
}

// block is a path with its headers.
type block struct {
	path    pattern
	headers []header
}

type header struct{ name, value string } // no value: cancel

// ParseHeaders parses a _headers file.
func ParseHeaders(text []byte) (*Headers, []Mistake) {
	found := &mistakes{file: HeadersFile}
	rules := parseHeaders(text, found)
	return rules, found.list()
}

func parseHeaders(text []byte, found *mistakes) *Headers {
	all := new(Headers)
	pathLine := 0     // the latest line with a path
	var pathErr error // its mistake, which covers the headers below it
	eachLine(text, Published, found, func(n int, line string) error {
		line, doubtful := cutComment(line)
		if doubtful {
			found.add(n, errComment)
		}
		if isPath(line) {
			if n == pathLine+1 && pathLine > 0 && pathErr == nil {
				found.add(pathLine, errors.New("this path has no headers; repeat them below each path"))
			}
			pathLine, pathErr = n, all.addPath(line)
			return pathErr
		}
		h, err := parseHeader(line)
		switch {
		case err != nil:
			return err
		case errors.Is(pathErr, errHost):
			return nil
		case pathLine == 0 || pathErr != nil:
			return errors.New("a header needs a valid path above it, such as /*")
		}
		return all.addHeader(h)
	})
	return all
}

// cutComment removes the comment at the end of a line. It begins with a # between spaces, outside
// quotes. doubtful reports a word such as #note or #fff, which may be a comment or a value.
func cutComment(line string) (rest string, doubtful bool) {
	quoted := false
	for i, c := range line {
		quoted = quoted != (c == '"')
		if c != '#' || quoted {
			continue
		}
		before, after := strings.TrimSpace(line[:i]), line[i+1:]
		switch {
		case len(before) == i: // inside a word
		case after == "" || after != strings.TrimLeftFunc(after, unicode.IsSpace):
			return before, doubtful
		case !strings.HasSuffix(before, ":"):
			doubtful = true
		}
	}
	return line, doubtful
}

var errComment = errors.New("the text from # on counts as a part of this line; if it is a " +
	"comment, put a space after the #")

// isPath reports whether a line is meant as a path, even as an invalid one.
func isPath(line string) bool {
	_, value, hasValue := strings.Cut(line, ":")
	return line[0] == '/' || strings.HasPrefix(value, "//") && !strings.Contains(line, " ") ||
		!hasValue && line[0] != '!' && !strings.Contains(line, " ")
}

func (all *Headers) addPath(line string) error {
	if strings.Contains(line, "*") && strings.ContainsAny(line, " \t") {
		return errors.New("write a path alone on its line, and begin a comment with #")
	}
	path, err := parsePattern(line, Published)
	if err != nil {
		return err
	}
	if err := all.index.add(path); err != nil {
		return err
	}
	all.blocks = append(all.blocks, block{path: path})
	return nil
}

func parseHeader(line string) (header, error) {
	line, cancels := strings.CutPrefix(line, "!")
	name, value, _ := strings.Cut(line, ":")
	name, value = http.CanonicalHeaderKey(strings.TrimSpace(name)), strings.TrimSpace(value)
	switch {
	case name == "" || strings.Trim(strings.ToLower(name), nameCharacters) != "",
		cancels != (value == ""), strings.ContainsFunc(value, unicode.IsControl):
		return header{}, errors.New(`write a header as "Name: value", on one line`)
	case name == "Basic-Auth":
		return header{}, fmt.Errorf("passwords are not supported, so %w the website and this "+
			"file; remove this line, and change the password", errUnprotected)
	case isReserved(name):
		return header{}, fmt.Errorf("a website cannot set the header %s", name)
	case len(name)+len(value) > maxHeaderBytes:
		return header{}, fmt.Errorf("a header cannot be longer than %d bytes", maxHeaderBytes)
	case name == cachetag.Header:
		tags, err := cachetag.ParseSiteTags(value)
		return header{name, tags}, err
	}
	return header{name, value}, nil
}

const nameCharacters = "abcdefghijklmnopqrstuvwxyz0123456789-"

// addHeader adds a header to the latest block.
func (all *Headers) addHeader(h header) error {
	b := &all.blocks[len(all.blocks)-1]
	placeholders := 0
	values, _ := b.path.match(string(b.path)) // for their names
	for _, v := range values[:min(len(values), maxPlaceholders)] {
		placeholders += strings.Count(h.value, v.name)
	}
	switch {
	case all.count == maxRules:
		return errTooMany
	case max(placeholders, len(values)) > maxPlaceholders:
		return fmt.Errorf("the header or its path has more than %d placeholders", maxPlaceholders)
	}
	all.count++
	b.headers = append(b.headers, h)
	return nil
}

// Memory estimates the bytes that the rules use in addition to the text of their file.
func (all *Headers) Memory() int { return len(all.blocks)*ruleMemory + all.count*ruleMemory/2 }

// For returns the headers for a decoded path. On an origin that the website shares with other
// content, it returns only headers whose effect is limited to their own response. A name without
// values removes the gateway's own header.
func (all *Headers) For(path string, shared bool) http.Header {
	h := make(http.Header)
	remaining := maxHeaderBytes
	for _, i := range all.index.candidates(path) {
		values, ok := all.blocks[i].path.match(path)
		if !ok {
			continue
		}
		continues := false // the block has set Cache-Control already
		for _, line := range all.blocks[i].headers {
			if shared && !isLocal(line.name) {
				continue
			}
			line.value = fill(line.value, values, url.PathEscape)
			if remaining -= len(line.name) + len(line.value); remaining < 0 {
				return h
			}
			line.apply(h, continues)
			continues = continues || line.name == "Cache-Control"
		}
	}
	return h
}

// apply changes h. Lines of Cache-Control are joined within a block. A later block replaces them,
// because two lifetimes would contradict each other.
func (line header) apply(h http.Header, continues bool) {
	switch name, value := line.name, line.value; {
	case value == "" && (strings.HasPrefix(name, "Access-Control-") ||
		name == "Cross-Origin-Resource-Policy"):
		h[name] = nil
	case value == "":
		delete(h, name)
	case name == "Cache-Control" && continues && h[name] != nil:
		h.Set(name, h.Get(name)+", "+value)
	case name == "Cache-Control" || name == "Content-Type":
		h.Set(name, value)
	case !slices.Contains(h[name], value):
		h[name] = slices.Clip(append(h[name], value))
	}
}

// isReserved reports whether a header belongs to the gateway, controls a proxy in front of it, or
// affects neighbouring hosts.
func isReserved(name string) bool {
	switch name {
	case "Accept-Ranges", "Age", "Alt-Svc", "Clear-Site-Data", "Connection", "Content-Length",
		"Content-Location", "Content-Range", "Date", "Etag", "Ipfs-Uri", "Keep-Alive", "Last-Modified",
		"Location", "Set-Cookie", "Trailer", "Transfer-Encoding", "Upgrade", "Vary", "X-Request-Id":
		return true
	}
	return slices.ContainsFunc([]string{"Proxy-", "Surrogate-", "X-Accel-", "X-Ipfs-", "X-Lighttpd-",
		"X-Litespeed-", "X-Reproxy-", "X-Sendfile", "X-Stream-"},
		func(prefix string) bool { return strings.HasPrefix(name, prefix) })
}

// isLocal reports whether a header is known to affect only its own response.
func isLocal(name string) bool {
	switch name {
	case "Cache-Control", "Content-Disposition", "Content-Encoding", "Content-Language",
		"Content-Security-Policy", "Content-Security-Policy-Report-Only", "Content-Type",
		"Cross-Origin-Embedder-Policy", "Cross-Origin-Opener-Policy", "Cross-Origin-Resource-Policy",
		"Permissions-Policy", "Referrer-Policy", "X-Content-Type-Options", "X-Frame-Options",
		"X-Robots-Tag":
		return true
	}
	return false
}
