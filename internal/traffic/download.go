package traffic

import (
	"fmt"
	"net/http"
)

// headerRoom is the part of the allowance that a download needs for its header.
const headerRoom = 2 << 10

// CheckDownload returns an error if a body of size bytes cannot finish within the allowance of a
// class. It has then set the header of a refusal, and the caller responds with 429. A request with
// a Range always passes, because its client can resume. Nothing is reserved.
func (m *Meter) CheckDownload(h http.Header, r *http.Request, c Class, size int64) error {
	l := m.active()
	if l == nil || l.Monthly == 0 || r.Method != http.MethodGet || r.Header["Range"] != nil {
		return nil
	}
	needed := float64(size) + headerRoom
	if l.Rate > 0 { // the allowance refills during the download
		needed *= 1 - float64(l.Monthly)/month.Seconds()/float64(l.Rate)
	}
	wait := m.allowance.untilLeft(c, needed)
	if wait == 0 {
		return nil
	}
	setRetryHeader(h, wait)
	if wait == wholeRefill {
		return fmt.Errorf("a download of %d bytes exceeds even the full allowance of traffic of this "+
			"peer; request smaller parts of it, or ask the operator to raise traffic.monthly", size)
	}
	return fmt.Errorf("this peer's allowance of traffic has too little left for a download of "+
		"%d bytes; try again later, or request smaller parts of it", size)
}

// CheckDownload is [Meter.CheckDownload] for a handler that is about to send a body to w. It
// returns nil unless w is a [Response] or wraps one.
func CheckDownload(w http.ResponseWriter, size int64) error {
	switch w := w.(type) {
	case interface{ checkDownload(int64) error }:
		return w.checkDownload(size)
	case interface{ Unwrap() http.ResponseWriter }:
		return CheckDownload(w.Unwrap(), size)
	}
	return nil
}

func (r *Response) checkDownload(size int64) error {
	err := r.meter.CheckDownload(r.Header(), r.Request, r.Class, size)
	r.refused = err != nil
	return err
}

// Refused reports whether [CheckDownload] has refused the response.
func (r *Response) Refused() bool { return r.refused }
