package forwarded

import (
	"net/http"
	"net/netip"
	"strings"
)

// proxyHeaders is the content of a request's trusted headers.
type proxyHeaders struct {
	hops        []string // addresses as written, the nearest last
	host, proto string   // empty: missing or invalid
}

// read reads the headers that the proxies are trusted to set. The standard header has precedence.
func (m middleware) read(h http.Header) proxyHeaders {
	var c proxyHeaders
	if m.trusts[For] {
		c.hops = elements(h[For])
	}
	if m.trusts[Host] {
		c.host = last(elements(h[Host]))
	}
	if m.trusts[Proto] {
		c.proto = last(elements(h[Proto]))
	}
	if m.trusts[Standard] {
		c.readStandard(elements(h[Standard]))
	}
	if !isHost(c.host) {
		c.host = ""
	}
	c.proto = strings.ToLower(c.proto)
	if c.proto != "http" && c.proto != "https" {
		c.proto = ""
	}
	return c
}

// readStandard reads the elements of RFC 7239, such as for="[2001:db8::1]:80";proto=https.
func (h *proxyHeaders) readStandard(list []string) {
	if len(list) == 0 {
		return
	}
	h.hops = nil
	for _, element := range list {
		hop := ""
		for pair := range strings.SplitSeq(element, ";") {
			name, value, _ := strings.Cut(pair, "=")
			value = strings.Trim(strings.TrimSpace(value), `"`)
			switch strings.ToLower(strings.TrimSpace(name)) {
			case "for":
				hop = value
			case "host":
				h.host = value
			case "proto":
				h.proto = value
			}
		}
		h.hops = append(h.hops, hop)
	}
}

// elements splits a list that may be spread over several headers.
func elements(values []string) []string {
	var list []string
	for _, v := range values {
		for e := range strings.SplitSeq(v, ",") {
			list = append(list, strings.TrimSpace(e))
		}
	}
	return list
}

// last returns the element that the nearest proxy has added.
func last(list []string) string {
	if len(list) == 0 {
		return ""
	}
	return list[len(list)-1]
}

// parseHop parses an address with or without a port, because proxies differ.
func parseHop(s string) (netip.Addr, bool) {
	if withPort, err := netip.ParseAddrPort(s); err == nil {
		return withPort.Addr().Unmap(), true
	}
	addr, err := netip.ParseAddr(strings.TrimSuffix(strings.TrimPrefix(s, "["), "]"))
	return addr.Unmap(), err == nil
}

// isHost reports whether s is valid in a Host header: a name or an address, with or without a port.
func isHost(s string) bool {
	if s == "" || len(s) > 255 {
		return false
	}
	return !strings.ContainsFunc(s, func(r rune) bool {
		switch {
		case r >= 'a' && r <= 'z', r >= 'A' && r <= 'Z', r >= '0' && r <= '9',
			strings.ContainsRune("-._:[]", r):
			return false
		}
		return true
	})
}
