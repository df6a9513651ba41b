package pages

import (
	"crypto/rand"
	"encoding/json"
	"html/template"
	"net/http"
	"slices"
	"strings"

	"github.com/underlay/underlay/internal/cachetag"
	"github.com/underlay/underlay/internal/request"
)

// maxMessage is the maximum length of a handler's error message; the rest is dropped.
const maxMessage = 4 << 10

// Errors replaces next's errors with explanations, as HTML, JSON or plain text. An error is a
// response with a status of 400 or more, and with plain text or no body, as http.Error writes it.
// Other responses pass unchanged, such as a website's own page for a 404. No cache may store an
// error. Errors and redirects get cache tags, for a cache that stores them anyway.
func (p *Pages) Errors(next http.Handler) http.Handler {
	return p.ShortErrors(func() bool { return false }, next)
}

// ShortErrors is [Pages.Errors], but sends no HTML while short returns true. A page is ten times as
// large as the other forms.
func (p *Pages) ShortErrors(short func() bool, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		held := &errorInterceptor{ResponseWriter: w, r: r}
		next.ServeHTTP(held, r)
		if held.status != 0 {
			Verbatim(w)
			held.short = short()
			p.writeError(w, r, held)
		}
	})
}

// errorInterceptor passes a response on unless it is an error.
type errorInterceptor struct {
	http.ResponseWriter
	r       *http.Request
	begun   bool
	status  int // of an error, otherwise 0
	message strings.Builder
	cause   *Cause
	short   bool // no HTML
}

// Explain attaches a cause to the error that a handler behind [Pages.Errors] is about to write.
func Explain(w http.ResponseWriter, cause *Cause) {
	switch w := w.(type) {
	case *errorInterceptor:
		w.cause = cause
	case interface{ Unwrap() http.ResponseWriter }:
		Explain(w.Unwrap(), cause)
	}
}

// Verbatim makes [Pages.Errors] pass on the error that a handler is about to write.
func Verbatim(w http.ResponseWriter) {
	switch w := w.(type) {
	case *errorInterceptor:
		w.begun = true
	case interface{ Unwrap() http.ResponseWriter }:
		Verbatim(w.Unwrap())
	}
}

// WriteHeader implements http.ResponseWriter.
func (e *errorInterceptor) WriteHeader(status int) {
	if !e.begun && status >= 300 {
		cachetag.Ensure(e.Header(), e.r, status)
	}
	if !e.begun && status >= 400 && isPlainText(e.Header()) {
		e.begun = true
		e.status = status
	}
	if e.status != 0 {
		return
	}
	e.begun = e.begun || status >= 200
	e.ResponseWriter.WriteHeader(status)
}

func isPlainText(h http.Header) bool {
	kind := h.Get("Content-Type")
	return kind == "" || strings.HasPrefix(kind, "text/plain")
}

// Write implements io.Writer.
func (e *errorInterceptor) Write(body []byte) (int, error) {
	if e.status == 0 {
		e.begun = true
		return e.ResponseWriter.Write(body)
	}
	e.message.Write(body[:min(len(body), maxMessage-e.message.Len())])
	return len(body), nil
}

// Flush implements http.Flusher.
func (e *errorInterceptor) Flush() {
	if e.status == 0 {
		e.begun = true
		_ = http.NewResponseController(e.ResponseWriter).Flush() // fails only without support for it
	}
}

// Unwrap lets http.ResponseController set deadlines.
func (e *errorInterceptor) Unwrap() http.ResponseWriter { return e.ResponseWriter }

// isFailure reports whether an error is the gateway's fault. After a client has disconnected, its
// request may end with any status.
func isFailure(r *http.Request, status int) bool {
	return status >= 500 && status != http.StatusServiceUnavailable &&
		status != http.StatusGatewayTimeout && status != http.StatusNotImplemented &&
		r.Context().Err() == nil
}

// isAboutRequest reports whether the messages for a status describe the visitor's own request, or a
// limit on it. All others may name resolvers, peers, files or CIDs, so only the log gets them.
func isAboutRequest(status int) bool {
	switch status {
	case http.StatusBadRequest, http.StatusForbidden, http.StatusMethodNotAllowed,
		http.StatusNotAcceptable, http.StatusPreconditionFailed, http.StatusRequestURITooLong,
		http.StatusRequestedRangeNotSatisfiable, http.StatusTooManyRequests,
		http.StatusNotImplemented:
		return true
	}
	return false
}

func (p *Pages) writeError(w http.ResponseWriter, r *http.Request, held *errorInterceptor) {
	h := w.Header()
	status := held.status
	message := strings.TrimSpace(held.message.String())
	if wait := retryAfter(status); wait != "" && h.Get("Retry-After") == "" {
		h.Set("Retry-After", wait)
	}
	shown := p.explain(r, h, status, message)
	if isAboutRequest(status) {
		shown.Detail = message
	}
	explained := held.cause != nil && held.cause.status == status
	if explained {
		shown = held.cause.problem
	}
	// The query may have the secret of a link, or a key under a misspelt name.
	path, _, _ := strings.Cut(r.RequestURI, "?")
	if explained || !isFailure(r, status) { // any visitor can cause these
		p.Logger.Debug("gateway refused a request", "status", status, "method", r.Method,
			"path", path, "error", message)
	} else {
		shown.RequestID = request.ID(r.Context())
		if shown.RequestID == "" {
			shown.RequestID = rand.Text()[:12]
		}
		p.Logger.Error("gateway failed", "request", shown.RequestID, "status", status,
			"method", r.Method, "path", path, "error", message)
	}
	for _, name := range []string{"Content-Length", "Content-Encoding", "Content-Disposition", "Etag",
		"Last-Modified", "Accept-Ranges", "Content-Location", "Expires", "Surrogate-Control",
		"Cdn-Cache-Control"} {
		h.Del(name)
	}
	h.Set("Cache-Control", "no-store")
	shown.Status = status
	if !slices.Contains(h["Vary"], "Accept") {
		h.Add("Vary", "Accept")
	}
	h.Set("X-Content-Type-Options", "nosniff")
	if shown.RequestID != "" {
		h.Set("X-Request-Id", shown.RequestID)
	}
	body := p.encode(r, h, shown, held.short || p.PlainErrors)
	w.WriteHeader(status)
	_, _ = w.Write(body) // the client is gone if this fails
}

// retryAfter returns the default Retry-After header, as the gateway specification requires.
func retryAfter(status int) string {
	switch status {
	case http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable:
		return "5"
	case http.StatusGatewayTimeout:
		return "60"
	}
	return ""
}

// encode returns an error in the form that the request accepts, and sets its type. Only browsers
// ask for HTML.
func (p *Pages) encode(r *http.Request, h http.Header, shown problem, noHTML bool) []byte {
	switch accept := strings.Join(r.Header.Values("Accept"), ","); {
	case strings.Contains(accept, "text/html") && !noHTML:
		page, err := p.render(r.Context(), "error.html", struct {
			Style template.CSS
			problem
		}{p.style, shown})
		if err == nil {
			p.SetPageHeaders(h)
			return page
		}
		p.Logger.Error("could not make an error page", "error", err)
	case strings.Contains(accept, "application/json"),
		strings.Contains(accept, "application/problem+json"):
		body, _ := json.Marshal(shown) // strings and numbers never fail
		h.Set("Content-Type", "application/problem+json")
		return append(body, '\n')
	}
	h.Set("Content-Type", "text/plain; charset=utf-8")
	return []byte(shown.text())
}
