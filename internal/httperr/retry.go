package httperr

import (
	"errors"
	"net/http"
	"strconv"
	"time"
)

// RetryAfter returns the pause that a response's Retry-After header asks for, in seconds or as a
// date. It returns false if the header is missing or invalid. The caller must bound the pause.
func RetryAfter(h http.Header, now time.Time) (time.Duration, bool) {
	text := h.Get("Retry-After")
	// For a number above 32 bits ParseUint returns the maximum, which is a pause of 136 years.
	if seconds, err := strconv.ParseUint(text, 10, 32); err == nil ||
		errors.Is(err, strconv.ErrRange) {
		return time.Duration(seconds) * time.Second, true
	}
	at, err := http.ParseTime(text)
	if err != nil {
		return 0, false
	}
	// Measure the pause from the response's Date header, because the server's clock may differ from
	// ours.
	if sent, err := http.ParseTime(h.Get("Date")); err == nil {
		now = sent
	}
	return max(0, at.Sub(now)), true
}
