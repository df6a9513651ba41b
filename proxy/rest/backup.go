package rest

import (
	"cmp"
	"context"
	"io"
	"net/http"
	"strconv"
	"strings"

	"github.com/klauspost/compress/gzip"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/peer"
	"github.com/underlay/underlay/proxy/fault"
)

// Backups writes and restores backups, see peer.Peer.
type Backups interface {
	Backup(ctx context.Context) (write func(io.Writer) error, err error)
	Restore(ctx context.Context, r peer.RestoreRequest) (api.Restored, error)
}

// backup streams the pinset and the shared values.
func (h *handlers) backup(w http.ResponseWriter, r *http.Request) error {
	write, err := h.Backups.Backup(r.Context())
	if err != nil {
		return err
	}
	w.Header().Set("Content-Type", "application/x-ndjson")
	w.Header().Set("Trailer", fault.StreamError)
	w.Header().Add("Vary", "Accept-Encoding")
	if acceptsGzip(r) {
		w.Header().Set("Content-Encoding", "gzip")
		write = gzipped(write)
	}
	if err := write(w); err != nil { // without its last line, the file is known to be incomplete
		w.Header().Set(fault.StreamError, err.Error())
		h.Logger.Warn("backup failed", "error", err)
	}
	return nil
}

// acceptsGzip reports whether a request names gzip among its encodings, with a weight above 0.
func acceptsGzip(r *http.Request) bool {
	all := strings.ToLower(strings.Join(r.Header.Values("Accept-Encoding"), ","))
	for encoding := range strings.SplitSeq(strings.ReplaceAll(all, " ", ""), ",") {
		if name, q, _ := strings.Cut(encoding, ";q="); name == "gzip" {
			weight, _ := strconv.ParseFloat(cmp.Or(q, "1"), 64) // 0 if it is not a number
			return weight > 0
		}
	}
	return false
}

// gzipped compresses the output of write. It ends the stream even after a failure, so that the
// client reaches the trailer.
func gzipped(write func(io.Writer) error) func(io.Writer) error {
	return func(w io.Writer) error {
		out, _ := gzip.NewWriterLevel(w, gzip.BestSpeed) // fails only for an unknown level
		return cmp.Or(write(out), out.Close())
	}
}
