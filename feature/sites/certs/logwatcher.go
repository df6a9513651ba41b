package certs

import (
	"context"
	"crypto/tls"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/mholt/acmez/v3/acme"
	"go.uber.org/zap/zapcore"

	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/internal/syncs"
)

// maxPause is the longest Retry-After that an exchange waits for, unless the certificate may be
// issued already. A longer one ends the exchange, and is recorded.
const maxPause = 10 * time.Second

// logWatcher follows one exchange with the authority through the log of certmagic's ACME client.
// That client ignores Retry-After on errors, retries a 503 at once, and takes no transport of ours.
// It logs each response before it acts, on the caller's goroutine. The tests pin the messages.
type logWatcher struct {
	done     <-chan struct{}
	abort    func()
	failFast bool // any 4xx ends the exchange

	finalizing   bool
	url          string // of the last response
	status       int
	retryAfter   time.Duration // of the last response, if it is an error
	abortErr     error         // why the watcher has ended the exchange
	authFailures int           // failed authorizations
}

// Write implements zapcore.Core.
func (w *logWatcher) Write(entry zapcore.Entry, fields []zapcore.Field) error {
	// Foreign text of acmez: it reports these steps only in its log.
	switch entry.Message {
	case "challenge failed":
		w.authFailures++
	case "validations succeeded; finalizing order":
		w.finalizing = true
	case "http request":
		var header http.Header
		var method string
		for _, f := range fields {
			switch f.Key {
			case "method":
				method = f.String
			case "url":
				w.url = f.String
			case "status_code":
				w.status = int(f.Integer)
			case "response_headers":
				header, _ = f.Interface.(http.Header)
			}
		}
		// The client asks for renewal information between two downloads of a new certificate. It goes
		// on without an answer, and a pause there could lose the certificate.
		if !w.finalizing || method != http.MethodGet {
			w.honorRetryAfter(header)
		}
	}
	return nil
}

// honorRetryAfter keeps the client from repeating a request too early. The client itself gives up
// on a 429.
func (w *logWatcher) honorRetryAfter(header http.Header) {
	w.retryAfter = 0
	if w.status < http.StatusBadRequest {
		return
	}
	pause, _ := httperr.RetryAfter(header, time.Now())
	w.retryAfter = min(pause, maxRetryAfter)
	repeats := w.status >= http.StatusInternalServerError
	switch {
	case repeats && (w.retryAfter <= maxPause || w.finalizing):
		syncs.Await(context.Background(), w.done, w.retryAfter)
	case repeats || w.failFast:
		w.abortErr = fmt.Errorf("the authority returns status %d for %s", w.status, w.url)
		w.abort()
	}
}

// isAboutCertificate reports whether the last request asked for a certificate's information.
func (w *logWatcher) isAboutCertificate(cert *tls.Certificate) bool {
	id, err := acme.ARIUniqueIdentifier(cert.Leaf)
	return err == nil && strings.HasSuffix(w.url, id)
}

// Enabled implements zapcore.Core.
func (*logWatcher) Enabled(zapcore.Level) bool { return true }

// With implements zapcore.Core.
func (w *logWatcher) With([]zapcore.Field) zapcore.Core { return w }

// Check implements zapcore.Core.
func (w *logWatcher) Check(e zapcore.Entry, checked *zapcore.CheckedEntry) *zapcore.CheckedEntry {
	return checked.AddCore(e, w)
}

// Sync implements zapcore.Core.
func (*logWatcher) Sync() error { return nil }
