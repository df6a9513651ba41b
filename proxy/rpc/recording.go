package rpc

import (
	"maps"
	"net/http"

	"github.com/underlay/underlay/internal/request"
	"github.com/underlay/underlay/proxy/fault"
)

// recording keeps a response in memory until it may be sent, or is discarded.
type recording struct{ request.Recording }

// record serves the request into a recording.
func record(h http.Handler, r *http.Request) *recording {
	return &recording{*request.Record(h, r)}
}

// failed reports whether the response is an error.
func (r *recording) failed() bool {
	return r.Status >= http.StatusBadRequest || r.Header().Get(fault.StreamError) != ""
}

// fail sends an error in place of the response, with the headers of the response.
func (r *recording) fail(w http.ResponseWriter, err error) {
	maps.Copy(w.Header(), r.Header())
	writeFailure(w, err)
}
