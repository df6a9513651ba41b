package content

import (
	"net/http"
	"strings"
	"time"
)

// checkConditions evaluates the request's preconditions against the content's header. If done, it
// has sent a 304 or returns the error for a 412. net/http applies the rules. A sandboxed page
// never gets 304.
func (cr *contentRequest) checkConditions(content http.Header) (done bool, err error) {
	if h := cr.r.Header; h["If-None-Match"] == nil && h["If-Modified-Since"] == nil &&
		h["If-Match"] == nil && h["If-Unmodified-Since"] == nil {
		return false, nil
	}
	result := &statusRecorder{header: http.Header{"Etag": content["Etag"], "Content-Type": nil}}
	http.ServeContent(result, cr.r, "", cr.modTime(content), strings.NewReader(""))
	switch result.status {
	case http.StatusPreconditionFailed:
		return true, refuse(result.status,
			"the content has another version than If-Match or If-Unmodified-Since asks for")
	case http.StatusNotModified:
		if cr.sandboxed {
			break
		}
		h := cr.setHeader(content)
		h.Del("Content-Type")
		h.Del("Content-Length")
		h.Del("Content-Encoding")
		cr.writeHeader(result.status)
		return true, nil
	}
	return false, nil
}

// modTime returns the modification time, or zero if it is unreliable. It is unreliable under a
// name, because a later version may have an older date.
func (cr *contentRequest) modTime(content http.Header) (at time.Time) {
	if date := content.Get("Last-Modified"); date != "" && strings.HasPrefix(cr.r.URL.Path, "/ipfs/") {
		at, _ = http.ParseTime(date)
	}
	return at
}

// statusRecorder is a ResponseWriter that records only the status.
type statusRecorder struct {
	header http.Header
	status int
}

func (r *statusRecorder) Header() http.Header { return r.header }

func (r *statusRecorder) WriteHeader(status int) { r.status = status }

func (r *statusRecorder) Write(b []byte) (int, error) { return len(b), nil }
