package limits

import (
	"net/http"
	"time"

	"github.com/underlay/underlay/gateway/headerhook"
	"github.com/underlay/underlay/internal/httpserver"
)

// maxUploadPause is how long the client of an upload may send nothing.
const maxUploadPause = time.Minute

// Uploads replaces the deadlines of a request with a timeout for stalls, so that its body and next
// may take any time. It belongs behind Clients, in the place of Concurrency. next must bound the
// memory of its uploads, and read only those of authorized clients.
func Uploads(next http.Handler) http.Handler {
	timed := httpserver.StallOptions{Timeout: maxUploadPause}.Wrap(next)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		conn := http.NewResponseController(w) // not a connection if it has no deadlines
		_ = conn.SetReadDeadline(time.Time{})
		_ = conn.SetWriteDeadline(time.Time{})
		headerhook.Serve(timed, w, r, func(http.Header) {
			// The server may wait for the rest of a refused body before it sends the response.
			_ = conn.SetWriteDeadline(time.Now().Add(2 * maxUploadPause))
		})
	})
}
