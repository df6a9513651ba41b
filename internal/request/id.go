package request

import (
	"context"
	"net/http"
	"strings"
)

// Header is the header with the ID of a request. Requests, responses and the resulting calls
// between peers have it.
const Header = "X-Request-Id"

// maxID bounds the length of an ID.
const maxID = 128

// ID returns the ID of ctx's request, or "" if there is none.
func ID(ctx context.Context) string { return contextOf(ctx).id[0] }

// WithID returns the context of a request with this ID. It ignores an invalid ID.
func WithID(ctx context.Context, id string) context.Context {
	if !isValidID(id) {
		return ctx
	}
	s := contextOf(ctx)
	s.Context, s.id[0] = ctx, id
	return &s
}

// incomingID returns a request's incoming ID, if any.
func incomingID(h http.Header) string {
	if h[Header] == nil && h["X-Amzn-Trace-Id"] == nil && h["Traceparent"] == nil {
		return ""
	}
	if id := h.Get(Header); isValidID(id) {
		return id
	}
	for part := range strings.SplitSeq(h.Get("X-Amzn-Trace-Id"), ";") {
		if id, ok := strings.CutPrefix(strings.TrimSpace(part), "Root="); ok && isValidID(id) {
			return id
		}
	}
	if parts := strings.Split(h.Get("Traceparent"), "-"); len(parts) >= 4 && len(parts[1]) == 32 &&
		isValidID(parts[1]) {
		return parts[1]
	}
	return ""
}

// isValidID reports whether an ID is safe in a log and in a header.
func isValidID(id string) bool {
	if id == "" || len(id) > maxID {
		return false
	}
	for _, c := range []byte(id) {
		switch {
		case c >= '0' && c <= '9', c >= 'a' && c <= 'z', c >= 'A' && c <= 'Z',
			strings.IndexByte("-_.:=@/+", c) >= 0:
		default:
			return false
		}
	}
	return true
}
