// Package upload serves requests with long bodies. Uploads share a budget of memory, and a response
// waits for the end of the upload where a proxy could mistake it for the end of the request.
//
// Not promised: a timeout for stalled clients, which the server has (httpserver.Stalls).
//
// Start reading at [Budget] and [CanStream].
package upload

import (
	"errors"
	"io"
)

// drainLimit is the limit for Drain, in bytes.
const drainLimit = 64 << 10

// Drain discards the rest of a body, up to drainLimit. It reports whether it reached the end.
func Drain(body io.Reader) bool {
	n, err := io.CopyN(io.Discard, body, drainLimit)
	return n < drainLimit && errors.Is(err, io.EOF)
}
