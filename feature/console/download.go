package console

import (
	"cmp"
	"fmt"
	"io"
	"mime"
	"net/http"
	"net/url"

	"github.com/underlay/underlay/internal/request"
	"github.com/underlay/underlay/proxy/fault"
)

// downloadPages sends the content that the gateway would refuse to the user's browser.
type downloadPages struct{}

func (pg downloadPages) routes() []route {
	return []route{{"GET", pinsRoot + "/{cid}/download", pg.download}}
}

// ownDownload returns the URL at which the console itself sends a file or folder.
func ownDownload(cid, name string, folder bool) string {
	query := url.Values{"filename": {cmp.Or(name, cid)}}
	if folder {
		query.Set("folder", "true")
	}
	return withQuery(pinsRoot+"/"+url.PathEscape(cid)+"/download", query)
}

// download sends a file, or a folder as a TAR archive. It reads only content that the cluster has.
// A browser saves the response, and never shows it.
func (downloadPages) download(c *call) error {
	content, err := parseCID(c.r.PathValue("cid"))
	if err != nil {
		return err
	}
	query := c.r.URL.Query()
	command, name := "cat", cmp.Or(query.Get("filename"), content.String())
	if query.Has("folder") {
		command, name = "get", name+".tar"
	}
	w := &attachmentWriter{to: c.w, name: name}
	options := url.Values{"arg": {"/ipfs/" + content.String()}, "offline": {"true"}}
	c.commands.handler.ServeHTTP(w, commandRequest(c.ctx, command, options))
	w.WriteHeader(http.StatusOK)
	if w.Status != http.StatusOK {
		return fmt.Errorf("download %s: %w", name, fault.KuboOf(&http.Response{StatusCode: w.Status,
			Status: http.StatusText(w.Status), Body: io.NopCloser(&w.Body)}))
	}
	if w.Header().Get(fault.StreamError) != "" {
		panic(http.ErrAbortHandler) // so that the browser does not take a part for the whole
	}
	return nil
}

// attachmentWriter passes on the output of a command as a download, and records an error instead.
type attachmentWriter struct {
	request.Recording
	to   http.ResponseWriter
	name string
}

// WriteHeader implements http.ResponseWriter.
func (w *attachmentWriter) WriteHeader(status int) {
	if w.Status == 0 && status == http.StatusOK {
		h := w.to.Header()
		h.Set("Content-Type", "application/octet-stream")
		h.Set("Content-Disposition",
			mime.FormatMediaType("attachment", map[string]string{"filename": w.name}))
		h.Set("Cache-Control", "private, no-store")
		w.to.WriteHeader(status)
	}
	w.Recording.WriteHeader(status)
}

// Write implements http.ResponseWriter.
func (w *attachmentWriter) Write(p []byte) (int, error) {
	if w.WriteHeader(http.StatusOK); w.Status != http.StatusOK {
		return w.Recording.Write(p)
	}
	return w.to.Write(p)
}

// Flush implements http.Flusher, which kubo requires.
func (w *attachmentWriter) Flush() { w.WriteHeader(http.StatusOK) }
