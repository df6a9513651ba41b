package httpserver

import (
	"maps"
	"net/http"
	"strings"

	"golang.org/x/net/http/httpguts"
)

// GatherHeader adds header fields to a response and gathers it, like [Gather]. The response must
// follow immediately, and no wrapper may replace it.
//
// net/http clones and sorts each header, which is a large part of a small response's cost. Fields
// that mean nothing to the server are therefore removed from h, and the connection inserts them
// itself.
func GatherHeader(r *http.Request, h, more http.Header) {
	c := plainConn(r)
	if c == nil {
		maps.Copy(h, more)
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.gathering = true
	for name, values := range h {
		if _, replaced := more[name]; replaced || c.takeField(name, values) {
			delete(h, name)
		}
	}
	for name, values := range more {
		if !c.takeField(name, values) {
			h[name] = values
		}
	}
}

// GatheredFields returns the size of the fields that [GatherHeader] has removed from the header.
func GatheredFields(r *http.Request) int {
	c := plainConn(r)
	if c == nil {
		return 0
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return len(c.fields)
}

// takeField encodes a header field, unless net/http has to interpret or clean it.
func (c *conn) takeField(name string, values []string) bool {
	switch name {
	case "Connection", "Content-Encoding", "Content-Length", "Content-Range", "Content-Type", "Date",
		"Trailer", "Transfer-Encoding", "Upgrade":
		return false
	}
	if len(values) != 1 || len(c.fields)+len(name)+len(values[0]) > gatherLimit/4 ||
		!httpguts.ValidHeaderFieldName(name) ||
		strings.IndexByte(values[0], '\n') >= 0 || strings.IndexByte(values[0], '\r') >= 0 {
		return false
	}
	c.fields = append(append(append(append(c.fields, name...), ": "...), values[0]...), "\r\n"...)
	return true
}
