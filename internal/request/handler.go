package request

import (
	"context"
	"crypto/rand"
	"log/slog"
	"net/http"
	"strings"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"
)

// Options configure a Handler.
type Options struct {
	Server string       // name of the server, for logs and traces
	Logger *slog.Logger // gets a line for each finished request, at level debug
	Tracer trace.Tracer // nil: no traces
	// Public means that anybody may send requests. Their traces are then linked and not continued,
	// because clients must not control recording.
	Public bool
	// Panicked is called for each panic in a request. It may be nil.
	Panicked func()
}

// Handler gives each request an ID, returns the ID in the response, and traces the request through
// next. It recovers from panics in next.
func Handler(o Options, next http.Handler) http.Handler {
	report := o.report
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		id := incomingID(r.Header)
		if id == "" {
			id = rand.Text()
		}
		seen := &recorder{Recorder: Recorder{ResponseWriter: w},
			ctx: requestContext{Context: r.Context(), id: [1]string{id}, report: report}}
		w.Header()[Header] = seen.ctx.id[:]
		var ctx context.Context = &seen.ctx
		logged := o.Logger.Enabled(ctx, slog.LevelDebug)
		if o.Tracer == nil && !logged {
			o.serve(next, seen, r.WithContext(ctx))
			return
		}
		began := time.Now()
		seen.path = r.URL.Path // handlers change the URL
		seen.ctx.fields = &seen.logFields
		ctx, span := o.start(ctx, r)
		defer func() {
			span.SetName(r.Method + " " + route(seen.path))
			span.Text("url.path", seen.path)
			seen.describe(span)
			if logged {
				o.Logger.DebugContext(ctx, "request", "server", o.Server, "client", r.RemoteAddr, "method",
					r.Method, "path", seen.path, "account", seen.account,
					"status", seen.Status, "bytes", seen.Bytes, "complete", seen.ended, "took", time.Since(began))
			}
		}()
		o.serve(next, seen, withTraceHeader(ctx, r))
		seen.begin()
		seen.ended = true
	})
}

// requestContext is a context with the identity of a request. Handler allocates it with its
// recorder.
type requestContext struct {
	context.Context
	id     [1]string                  // in the form of a header
	report func(context.Context, any) // reports a panic; nil outside a Handler
	fields *logFields                 // nil if the request is neither logged nor traced
}

type contextKey struct{}

// Value implements context.Context.
func (c *requestContext) Value(key any) any {
	if _, ours := key.(contextKey); ours {
		return c
	}
	return c.Context.Value(key)
}

// contextOf returns the identity of ctx's request, or the zero value.
func contextOf(ctx context.Context) requestContext {
	if s, ok := ctx.Value(contextKey{}).(*requestContext); ok {
		return *s
	}
	return requestContext{}
}

// logFields has the parts of a request's log line and span that its handler may set.
type logFields struct{ account, path string }

// SetAccount sets the account shown in the log line of ctx's request. Only the handler's goroutine
// may call it.
func SetAccount(ctx context.Context, account string) {
	if into := contextOf(ctx).fields; into != nil {
		into.account = account
	}
}

// SetPath is like SetAccount for the path, also in the span. It replaces a confidential one.
func SetPath(ctx context.Context, path string) {
	if into := contextOf(ctx).fields; into != nil {
		into.path = path
	}
}

// start starts the span of a whole request, if there is a tracer.
func (o Options) start(ctx context.Context, r *http.Request) (context.Context, Span) {
	if o.Tracer == nil {
		return Start(ctx, "")
	}
	how := []trace.SpanStartOption{trace.WithSpanKind(trace.SpanKindServer), trace.WithAttributes(
		attribute.String("http.request.method", r.Method),
		attribute.String("client.address", r.RemoteAddr), attribute.String("underlay.server", o.Server))}
	theirs := propagation.TraceContext{}.Extract(ctx, propagation.HeaderCarrier(r.Header))
	if o.Public {
		how = append(how, trace.WithLinks(trace.LinkFromContext(theirs)))
	} else {
		ctx = theirs
	}
	return start(ctx, o.Tracer, r.Method, how...)
}

// withTraceHeader returns the request for next, with the span of ctx in the trace header. next may
// start spans from that header.
func withTraceHeader(ctx context.Context, r *http.Request) *http.Request {
	r = r.WithContext(ctx)
	if trace.SpanContextFromContext(ctx).IsValid() {
		r.Header = r.Header.Clone()
		propagation.TraceContext{}.Inject(ctx, propagation.HeaderCarrier(r.Header))
	}
	return r
}

// route returns a name for similar requests: the command of kubo's API, or the first part of the
// path.
func route(path string) string {
	if strings.HasPrefix(path, "/api/v0/") {
		return path
	}
	first, _, _ := strings.Cut(strings.TrimPrefix(path, "/"), "/")
	return "/" + first
}

// recorder is the ResponseWriter that Handler passes to next.
type recorder struct {
	Recorder
	ctx   requestContext
	ended bool // false: the response was interrupted
	logFields
}

// describe adds the response to its span and ends the span.
func (r *recorder) describe(span Span) {
	if span.IsRecording() {
		span.SetAttributes(attribute.Int("http.response.status_code", r.Status),
			attribute.Int64("http.response.body.size", r.Bytes))
		switch {
		case !r.ended:
			span.SetStatus(codes.Error, "the response was interrupted")
		case r.Status >= 500:
			span.SetStatus(codes.Error, http.StatusText(r.Status))
		}
	}
	span.End()
}
