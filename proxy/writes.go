package proxy

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/internal/request"
	"github.com/underlay/underlay/proxy/access"
	"github.com/underlay/underlay/proxy/fault"
)

const (
	// logBurst failures of one API with one outcome are logged at once, and then one per logInterval.
	logBurst    = 10
	logInterval = 10 * time.Second
	// maxReason bounds the text of a logged error, which may quote the client's input.
	maxReason = 1 << 10
)

// errAborted is the error of a write whose handler has cut the response, or has panicked.
var errAborted = errors.New("the response was aborted")

// Writes counts the writes of all APIs by their outcomes, and logs the failed ones. It is safe for
// concurrent use.
type Writes struct {
	logger *slog.Logger
	count  func(api string, o fault.Outcome)
	table  *access.Table

	mu    sync.Mutex
	lines map[lineKind]*lineLimit
}

// lineKind names the log lines that share a limit, so that clients' mistakes hide no failure.
type lineKind struct {
	api     string
	outcome fault.Outcome
}

type lineLimit struct {
	*rate.Limiter
	skipped int // since the last line
}

// NewWrites returns a Writes that calls count for each finished write.
func NewWrites(logger *slog.Logger, count func(api string, o fault.Outcome)) *Writes {
	table, _ := access.NewTable(nil) // only further routes can make it fail
	return &Writes{logger: logger, count: count, table: table, lines: make(map[lineKind]*lineLimit)}
}

// Describe returns the API of a request, from a fixed set, and its path as the client has sent it,
// without private parts. An empty API means that the request is not counted.
type Describe func(*http.Request) (api, path string)

// Watch serves all requests with next, and records the outcomes of the writes among them. It must
// enclose every handler that may refuse a request. A write that is forwarded to another member is
// recorded there.
func (ws *Writes) Watch(describe Describe, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var api, path string
		if r.Method != http.MethodGet && r.Method != http.MethodHead && r.Method != http.MethodOptions {
			api, path = describe(r)
		}
		isCommand := strings.HasPrefix(path, access.CommandPath)
		if api == "" || isCommand && !ws.table.CommandWrites(path) {
			next.ServeHTTP(w, r)
			return
		}
		seen := &writeResponse{Recorder: request.Recorder{ResponseWriter: w}, aborted: true,
			ofKubo: isCommand}
		ctx, method := seen.watch.Attach(request.WatchWaits(r.Context())), r.Method
		seen.failing = func() { fault.NoteAnswer(ctx) }
		seen.watch.Part = func(end fault.Result) { ws.record(ctx, api, method, path, end) }
		defer func() {
			if end, counts := seen.result(ctx); counts {
				seen.watch.Part(end)
			}
		}()
		next.ServeHTTP(seen, r.WithContext(ctx))
		seen.aborted = false
	})
}

// record counts a write, and logs it unless it has succeeded.
func (ws *Writes) record(ctx context.Context, api, method, path string, end fault.Result) {
	ws.count(api, end.Outcome)
	if end.Outcome == fault.OK {
		return
	}
	status, level := fault.Status(end.Err), slog.LevelInfo
	if end.Outcome == fault.Failed {
		level = slog.LevelWarn
	} else if status < http.StatusInternalServerError { // strangers can cause these at will
		level = slog.LevelDebug
	}
	if !ws.logger.Enabled(ctx, level) {
		return
	}
	if skipped, ok := ws.mayLog(lineKind{api, end.Outcome}); ok {
		reason := end.Err.Error()
		ws.logger.Log(ctx, level, "write "+string(end.Outcome), "api", api, "method", method,
			"path", path[:min(len(path), maxReason)], "status", status,
			"error", reason[:min(len(reason), maxReason)], "skipped", skipped)
	}
}

// mayLog reports whether a line is within its limit, and how many before it were not.
func (ws *Writes) mayLog(kind lineKind) (skipped int, ok bool) {
	ws.mu.Lock()
	defer ws.mu.Unlock()
	limit := ws.lines[kind]
	if limit == nil {
		limit = &lineLimit{Limiter: rate.NewLimiter(rate.Every(logInterval), logBurst)}
		ws.lines[kind] = limit
	}
	if !limit.Allow() {
		limit.skipped++
		return 0, false
	}
	skipped, limit.skipped = limit.skipped, 0
	return skipped, true
}

// writeResponse is the response to a write.
type writeResponse struct {
	request.Recorder
	watch   fault.Watch
	failing func() // called before the status of an error is sent
	ofKubo  bool   // the request is one of kubo's commands
	aborted bool   // the handler has not returned
	body    []byte // the beginning of a response with the status of an error
}

// WriteHeader implements http.ResponseWriter.
func (w *writeResponse) WriteHeader(status int) {
	if status >= http.StatusBadRequest {
		w.failing()
	}
	w.Recorder.WriteHeader(status)
}

// Write implements http.ResponseWriter.
func (w *writeResponse) Write(p []byte) (int, error) {
	if w.Status >= http.StatusBadRequest {
		w.body = append(w.body, p[:min(len(p), maxReason-len(w.body))]...)
	}
	return w.Recorder.Write(p)
}

// result judges the finished write by its handler's report, or else by its response. counts is
// false if the write was counted elsewhere.
func (w *writeResponse) result(ctx context.Context) (_ fault.Result, counts bool) {
	reported, delegated := w.watch.Reported()
	late := lateError(w.Header())
	var err error
	switch {
	case reported.Err != nil:
		return reported, true
	case w.aborted && late == "": // with a late error, ExposeLateErrors has cut the response
		return fault.Judge(ctx, errAborted), true
	case delegated:
		return fault.Result{}, false
	case w.Status >= http.StatusBadRequest:
		err = fault.With(w.Status, w.errorInBody())
	case late != "":
		err = errors.New(late)
	}
	if err != nil && w.ofKubo && fault.Status(err) == http.StatusInternalServerError {
		// Kubo has this status for every mistake. Package rpc reports the cluster's own errors.
		err = httperr.Refusal(http.StatusInternalServerError, err)
	}
	return fault.Judge(ctx, err), true
}

// errorInBody returns the error of a response in JSON or plain text. Pages and the documents of S3
// are left out, because they may name a private object.
func (w *writeResponse) errorInBody() error {
	var failure httperr.Packed // its "message" matches kubo's "Message" too
	if json.Unmarshal(w.body, &failure) == nil && failure.Message != "" {
		return failure.Unpack()
	}
	text := string(bytes.TrimSpace(w.body))
	if strings.HasPrefix(text, "<") {
		text = ""
	}
	return errors.New(cmp.Or(text, http.StatusText(w.Status)))
}
