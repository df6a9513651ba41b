package shares

import (
	"cmp"
	"context"
	"crypto/subtle"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/versity/versitygw/backend"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/feature/s3/buckets"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/internal/traffic"
)

// leaderTimeout bounds the wait for the leader. An election takes about a second.
const leaderTimeout = 5 * time.Second

// sandbox lets a browser show a picture or play a recording, but run no script. Its player needs
// the same origin to fetch the recording.
const sandbox = "default-src 'none'; img-src 'self'; media-src 'self'; " +
	"style-src 'unsafe-inline'; sandbox allow-same-origin"

// ServeHTTP serves the links below Path on the gateway. Its errors name no bucket, object or block,
// because clients and the gateway's log see them.
func (s *Store) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.Method != http.MethodGet && r.Method != http.MethodHead {
		w.Header().Set("Allow", "GET, HEAD")
		http.Error(w, "only GET and HEAD are allowed here", http.StatusMethodNotAllowed)
		return
	}
	anonymous := authz.Owner{Name: "anonymous", Confined: true, Tenant: true}
	r = r.WithContext(authz.WithOwner(r.Context(), anonymous))
	b, o, err := s.open(r)
	switch {
	case errors.Is(err, errEnded):
		http.Error(w, errEnded.Error(), http.StatusNotFound)
	case err != nil:
		http.Error(w, "this peer cannot check the link now; try again", http.StatusServiceUnavailable)
	case Send(w, r, b, o) != nil:
		http.Error(w, "no peer has sent the content; try again", http.StatusGatewayTimeout)
	}
}

// open returns the object of the request's link.
func (s *Store) open(r *http.Request) (*buckets.Bucket, buckets.Object, error) {
	ctx, cancel := context.WithTimeout(r.Context(), leaderTimeout)
	defer cancel()
	link, err := s.get(ctx, strings.TrimPrefix(r.URL.Path, Path))
	if err != nil {
		return nil, buckets.Object{}, err
	}
	if subtle.ConstantTimeCompare(link.Value.Hash, hashOf(r.URL.Query().Get(tokenParameter))) != 1 {
		return nil, buckets.Object{}, errEnded
	}
	return s.target(ctx, link.Value)
}

// Send responds to a GET or HEAD with an object or one range of it, such that no cache keeps it and
// no browser runs it. With download=true in the query, a browser saves it. If Send returns an
// error, it has not responded.
func Send(w http.ResponseWriter, r *http.Request, b *buckets.Bucket, o buckets.Object) error {
	h, etag := w.Header(), fmt.Sprintf(`"%x"`, o.Stamp)
	wanted := r.Header.Get("Range")
	if only := r.Header.Get("If-Range"); only != "" && only != etag {
		wanted = ""
	}
	from, length, partial, err := backend.ParseObjectRange(o.Size, wanted)
	h.Set("Cache-Control", "private, no-store")
	if err != nil {
		h.Set("Content-Range", fmt.Sprintf("bytes */%d", o.Size))
		http.Error(w, "the range is outside the object", http.StatusRequestedRangeNotSatisfiable)
		return nil
	}
	if err := traffic.CheckDownload(w, length); err != nil {
		http.Error(w, err.Error(), http.StatusTooManyRequests)
		return nil
	}
	content := io.ReadCloser(http.NoBody)
	if r.Method == http.MethodGet {
		content, err = b.OpenAnonymous(r.Context(), o.Content, from, length)
		if err != nil {
			return httperr.With(http.StatusGatewayTimeout, err)
		}
	}
	defer content.Close()
	describe(h, o, r.URL.Query().Get("download") == "true")
	h.Set("Accept-Ranges", "bytes")
	h.Set("Etag", etag)
	h.Set("Content-Length", strconv.FormatInt(length, 10))
	if partial {
		h.Set("Content-Range", fmt.Sprintf("bytes %d-%d/%d", from, from+length-1, o.Size))
		w.WriteHeader(http.StatusPartialContent)
	}
	_, _ = io.Copy(w, content) // after a failure, the client misses bytes of the Content-Length
	return nil
}

// describe sets the headers that tell a browser what to do with an object.
func describe(h http.Header, o buckets.Object, download bool) {
	kind, parameters, _ := mime.ParseMediaType(cmp.Or(o.Type, mime.TypeByExtension(path.Ext(o.Key))))
	disposition := "inline"
	if download || !isPassive(kind) {
		disposition = "attachment"
	}
	switch {
	case kind == "text/plain":
		charset := map[string]string{"charset": cmp.Or(parameters["charset"], "utf-8")}
		kind = mime.FormatMediaType(kind, charset)
	case !isPassive(kind) && kind != "application/pdf":
		kind = "application/octet-stream" // so that no page can load it as a script or a style
	}
	h.Set("Content-Type", kind)
	h.Set("Content-Disposition",
		mime.FormatMediaType(disposition, map[string]string{"filename": path.Base(o.Key)}))
	h.Set("Content-Security-Policy", sandbox)
	h.Set("X-Content-Type-Options", "nosniff")
	if encoding := o.Headers["content-encoding"]; encoding != "" {
		h.Set("Content-Encoding", encoding)
	}
}

// isPassive reports whether browsers show a media type, and never as a document with scripts.
func isPassive(kind string) bool {
	return slices.Contains([]string{"text/plain", "image/avif", "image/bmp", "image/gif", "image/jpeg",
		"image/png", "image/webp", "audio/flac", "audio/mp4", "audio/mpeg", "audio/ogg", "audio/wav",
		"audio/webm", "video/mp4", "video/ogg", "video/quicktime", "video/webm"}, kind)
}
