package website

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"unicode"
)

// Headers are the rules of a _headers file: lines with a path, each followed by lines "Name: value"
// or "! Name". The latter cancels the values of earlier lines.
type Headers []header

type header struct {
	path        pattern
	name, value string // no value: cancel
}

// ParseHeaders parses a _headers file.
func ParseHeaders(text []byte) (rules Headers, mistakes []Mistake) {
	var path pattern
	mistakes = eachLine(HeadersFile, text, func(_ int, line string) (err error) {
		line, cancels := strings.CutPrefix(line, "! ")
		name, value, hasValue := strings.Cut(line, ":")
		if line[0] == '/' || strings.HasPrefix(value, "//") ||
			!hasValue && !cancels && !strings.Contains(line, " ") {
			path, err = parsePattern(line)
			return err
		}
		name, value = http.CanonicalHeaderKey(strings.TrimSpace(name)), strings.TrimSpace(value)
		switch {
		case name == "" || strings.Trim(strings.ToLower(name), nameCharacters) != "",
			cancels != (value == ""), strings.ContainsFunc(value, unicode.IsControl):
			return errors.New(`write a header as "Name: value"`)
		case path == "":
			return errors.New("a header needs a valid path above it, such as /*")
		case name == "Basic-Auth":
			return errors.New("the gateway asks for no passwords, and everybody can read this file")
		case isReserved(name):
			return fmt.Errorf("a website cannot set the header %s", name)
		}
		rules = append(rules, header{path, name, value})
		return nil
	})
	return rules, mistakes
}

const nameCharacters = "abcdefghijklmnopqrstuvwxyz0123456789-"

// For returns the headers for a decoded path. On an origin that the website shares with other
// content, it returns only headers whose effect is limited to their own response.
func (rules Headers) For(path string, shared bool) http.Header {
	h := make(http.Header)
	for _, r := range rules {
		if _, ok := r.path.match(path); !ok || shared && !isLocal(r.name) {
			continue
		}
		switch {
		case r.value == "":
			delete(h, r.name)
		case r.name == "Cache-Control" || r.name == "Content-Type":
			h.Set(r.name, r.value) // two values would contradict each other
		case !slices.Contains(h[r.name], r.value):
			h[r.name] = slices.Clip(append(h[r.name], r.value))
		}
	}
	return h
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
