package rpc

import (
	"cmp"
	"errors"
	"io"
	"maps"
	"net/http"

	"github.com/underlay/underlay/internal/httpserver"
	"github.com/underlay/underlay/internal/request"
	"github.com/underlay/underlay/peer/ipfs/packs"
	"github.com/underlay/underlay/proxy/access"
	"github.com/underlay/underlay/proxy/fault"
	"github.com/underlay/underlay/proxy/upload"
)

// withRelay sends the response to a command through an upload.Relay. Kubo flushes after each value
// and every 4 KiB, and a system call costs more than most values.
func withRelay(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		newRelay := upload.NewBlockingRelay
		if (r.ContentLength != 0 || traitsOf(commandOf(r)).locks) && upload.CanStream(r) {
			newRelay = upload.NewRelay
		}
		relay := newRelay(w)
		defer relay.Abort() // after a panic
		next.ServeHTTP(commandRelay{relay}, r)
		relay.Close()
	})
}

// commandRelay ignores the flush of a single value, which ends its response. The relay's timer
// would cost half as much as the write that it saves.
type commandRelay struct{ *upload.Relay }

// Flush implements http.Flusher.
func (r commandRelay) Flush() {
	if h := r.Header(); h["X-Chunked-Output"] != nil || h["X-Stream-Output"] != nil {
		r.Relay.Flush()
	}
}

// withAcks delays the end of a response until enough peers hold the pins of the command. See
// heldResponse for the output that it delays too.
func withAcks(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		pending := &acks{adds: commandOf(r) == "add", files: usesFiles(r) != filesUnused}
		defer pending.end()
		pending.response = w
		r = withOptions(r, func(o *callOptions) { o.acks = pending })
		body := r.Body
		traits := traitsOf(commandOf(r))
		if traits.reads {
			httpserver.AllowPauses(r.Context(), httpserver.Pauses{Reading: httpserver.Forever})
		}
		a := &heldResponse{
			ResponseWriter: w, acks: pending, hold: !upload.CanStream(r), upload: r.ContentLength != 0,
			proxied: access.ThroughProxy(r), reads: traits.reads, imports: commandOf(r) == "dag/import",
			connection: w.Header().Values("Connection"),
		}
		a.items = a.proxied && failsAfterItems(r)
		a.short.holding = a.items
		defer a.backlog.Close()
		next.ServeHTTP(a, r)
		var err error
		if !a.failed() {
			err = pending.wait(r.Context())
		}
		if a.failed() || a.rootErr != nil {
			fault.Report(r.Context(), cmp.Or(pending.failure(), a.rootErr))
		}
		fault.Report(r.Context(), err)
		a.finish(body, err)
	})
}

// heldResponse is the response to one command. It sends output immediately, with three exceptions:
//
//   - during an upload through a proxy; see upload.CanStream;
//   - behind a proxy, while the output is short and may end in an error; see failsAfterItems;
//   - after the command has pinned something, because the client must not see a pin that is not yet
//     acknowledged. Uploads are exempt: a client may wait for the output of one file before it
//     sends the next.
//
// If the cluster fails before the first byte, the response is an error in kubo's form with a
// matching status. Behind a proxy, which may drop trailers, the command's own errors set the status
// too. A later error goes into the trailer that kubo's clients read; see proxy.ExposeLateErrors.
type heldResponse struct {
	http.ResponseWriter
	acks    *acks
	hold    bool // delay all output
	upload  bool // the request has a body
	status  int  // set by the command; 0: none yet
	sent    bool // the header is sent
	short   shortOutput
	backlog upload.Backlog

	proxied    bool     // the request came through a proxy
	reads      bool     // the command only reads content
	items      bool     // a failure includes the errors in the output
	imports    bool     // the command is dag/import
	rootErr    error    // the first root that dag/import could not pin
	connection []string // the original Connection header, which a draining server sets
}

// WriteHeader implements http.ResponseWriter.
func (r *heldResponse) WriteHeader(status int) {
	if r.status == 0 {
		r.status = status
	}
}

// Write implements http.ResponseWriter.
func (r *heldResponse) Write(p []byte) (int, error) {
	r.WriteHeader(http.StatusOK)
	if r.imports && r.rootErr == nil {
		r.rootErr = rootError(p)
	}
	if _, err := r.write(r.short.pass(p)); err != nil {
		return 0, err
	}
	return len(p), nil
}

func (r *heldResponse) write(p []byte) (int, error) {
	if r.isBuffering() {
		return r.backlog.Write(p)
	}
	r.sendHeader()
	return r.ResponseWriter.Write(p)
}

// Flush implements http.Flusher, which kubo needs.
func (r *heldResponse) Flush() {
	// Kubo also flushes after it has failed to read the first block, which can still set the status.
	if r.isBuffering() || r.proxied && r.reads && !r.sent {
		return
	}
	r.WriteHeader(http.StatusOK)
	r.sendHeader()
	_ = http.NewResponseController(r.ResponseWriter).Flush() // the client is gone if this fails
}

// Unwrap lets http.ResponseController use the methods of the underlying writer.
func (r *heldResponse) Unwrap() http.ResponseWriter { return r.ResponseWriter }

func (r *heldResponse) isBuffering() bool {
	return r.hold || r.short.holding || r.backlog.Size() > 0 || !r.upload && r.acks.pending()
}

// failed reports whether the command itself responded with an error.
func (r *heldResponse) failed() bool {
	return r.status >= http.StatusBadRequest || r.Header().Get(fault.StreamError) != ""
}

// sendHeader replaces kubo's 500 with the status of the cluster's error, if there was one.
func (r *heldResponse) sendHeader() {
	if r.sent || r.status == 0 {
		return
	}
	r.sent = true
	if refuse := r.acks.refusal(); r.status == http.StatusInternalServerError && refuse != 0 {
		r.status = refuse
	}
	if r.status == http.StatusServiceUnavailable {
		r.Header().Set("Retry-After", fault.RetryAfter)
		r.Header().Set("Cache-Control", "no-store")
	}
	r.ResponseWriter.WriteHeader(r.status)
}

// finish sends the delayed output, or an error instead. unacknowledged is the pins' error.
func (r *heldResponse) finish(body io.Reader, unacknowledged error) {
	if _, err := r.backlog.Write(r.short.release()); err != nil {
		unacknowledged = errors.Join(unacknowledged, err)
	}
	late := r.Header().Get(fault.StreamError)
	if cause := r.acks.failure(); late != "" && errors.Is(cause, packs.ErrCannotRead) {
		late = cause.Error() // boxo drops the reason if it reads several blocks
		r.Header().Set(fault.StreamError, late)
	}
	status := r.acks.refusal()
	if status == 0 && r.proxied {
		status = http.StatusInternalServerError
	}
	text := late
	if late != "" && r.items {
		text = withItemErrors(late, r.backlog.Reader())
	}
	if unacknowledged != nil {
		status = fault.Status(unacknowledged)
		text = unacknowledged.Error()
	}
	switch {
	case r.sent && unacknowledged != nil:
		r.Header().Set(fault.StreamError, text)
	case r.sent:
		_, _ = r.backlog.WriteTo(r.ResponseWriter) // the client is gone if this fails
	case text != "" && status != 0:
		fault.WriteKubo(r.ResponseWriter, status, errors.New(text))
	default:
		r.Header().Del(fault.StreamError) // it is a trailer
		if r.hold && !r.failed() && upload.Drain(body) {
			// Kubo closes connections on which it responds before the end of the request.
			r.Header()["Connection"] = r.connection
		}
		r.sendHeader()
		_, _ = r.backlog.WriteTo(r.ResponseWriter)
		if late != "" {
			r.Header().Set(fault.StreamError, late)
		}
	}
}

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
