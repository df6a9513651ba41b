package request

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"runtime/debug"
)

// errPanic is the response to a request whose handler panicked. The log has the cause.
var errPanic = errors.New("internal error; the log of this peer has the cause")

// report logs a panic with its stack and counts it.
func (o Options) report(ctx context.Context, cause any) {
	if o.Panicked != nil {
		o.Panicked()
	}
	o.Logger.LogAttrs(ctx, slog.LevelError, "a request caused a panic",
		slog.String("server", o.Server), slog.String("request", ID(ctx)), slog.Any("panic", cause),
		slog.String("stack", string(debug.Stack())))
}

// serve calls next. If next panics, the client gets a 500. If the response has begun, the
// connection is cut instead.
func (o Options) serve(next http.Handler, w *recorder, r *http.Request) {
	defer func() {
		cause := recover()
		if cause == nil {
			return
		}
		if cause == http.ErrAbortHandler { // net/http compares it by identity
			panic(cause)
		}
		o.report(r.Context(), cause)
		if w.Status != 0 {
			panic(http.ErrAbortHandler)
		}
		for _, name := range []string{"Cache-Control", "Content-Disposition", "Content-Encoding",
			"Content-Range", "Etag", "Expires", "Last-Modified", "Trailer"} {
			w.Header().Del(name)
		}
		http.Error(w, errPanic.Error(), http.StatusInternalServerError)
	}()
	next.ServeHTTP(w, r)
}

// Run calls f and returns its error. Use it in goroutines that a request starts, where a panic
// would end the process. A panic in f is reported like one in the request's handler, and returned
// as an error. Without a request in ctx, Run does not recover.
func Run(ctx context.Context, f func() error) (err error) {
	report := contextOf(ctx).report
	if report == nil {
		return f()
	}
	defer func() {
		switch cause := recover(); cause {
		case nil:
		case http.ErrAbortHandler: // net/http compares it by identity
			err = http.ErrAbortHandler
		default:
			report(ctx, cause)
			err = errPanic
		}
	}()
	return f()
}
