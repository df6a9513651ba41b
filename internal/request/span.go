package request

import (
	"context"
	"net/http"
	"strings"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/trace"
)

// Scope is the name of this program's tracer.
const Scope = "underlay"

// idAttribute is the attribute with the ID of a request in a span.
const idAttribute = "request.id"

// Span is a step of the work for a request. If it is not recorded, its methods do nothing.
type Span struct{ trace.Span }

// Start starts a span if ctx's request is traced. The caller must call Done.
func Start(ctx context.Context, name string, o ...trace.SpanStartOption) (context.Context, Span) {
	above := trace.SpanFromContext(ctx)
	if !above.SpanContext().IsValid() {
		return ctx, Span{above}
	}
	return start(ctx, above.TracerProvider().Tracer(Scope), name, o...)
}

func start(ctx context.Context, tracer trace.Tracer, name string,
	o ...trace.SpanStartOption) (context.Context, Span) {
	ctx, span := tracer.Start(ctx, name, o...)
	if id := ID(ctx); id != "" && span.IsRecording() {
		span.SetAttributes(attribute.String(idAttribute, id))
	}
	return ctx, Span{span}
}

// StartAt is like Start, for work that began earlier. It reports whether the request is traced.
func StartAt(ctx context.Context, name string, at time.Time) (Span, bool) {
	_, span := Start(ctx, name, trace.WithTimestamp(at))
	return span, span.SpanContext().IsValid()
}

// Done ends the span with the outcome of the work.
func (s Span) Done(err error) {
	if err != nil && s.IsRecording() {
		s.SetStatus(codes.Error, err.Error())
	}
	s.End()
}

// Text adds an attribute to the span, if it is recorded.
func (s Span) Text(key, value string) {
	if s.IsRecording() {
		s.SetAttributes(attribute.String(key, value))
	}
}

// Pack returns the ID and the trace of ctx's request, for protocols without headers.
func Pack(ctx context.Context) string {
	id := ID(ctx)
	if !trace.SpanContextFromContext(ctx).IsValid() {
		return id
	}
	parent := propagation.MapCarrier{}
	propagation.TraceContext{}.Inject(ctx, parent)
	return id + " " + parent["traceparent"]
}

// Receive starts a span for a request that another peer has packed. tracer may be nil. The caller
// must call Done.
func Receive(ctx context.Context, packed string, tracer trace.Tracer,
	name string) (context.Context, Span) {
	id, parent, _ := strings.Cut(packed, " ")
	ctx = WithID(ctx, id)
	if tracer == nil || parent == "" {
		return Start(ctx, name)
	}
	ctx = propagation.TraceContext{}.Extract(ctx, propagation.MapCarrier{"traceparent": parent})
	return start(ctx, tracer, name, trace.WithSpanKind(trace.SpanKindServer))
}

// Transport adds the ID and the trace of a request to its calls to other servers, each with its own
// span.
type Transport struct{ http.RoundTripper }

// RoundTrip implements http.RoundTripper.
func (t Transport) RoundTrip(r *http.Request) (*http.Response, error) {
	id := ID(r.Context())
	if id == "" {
		return t.RoundTripper.RoundTrip(r)
	}
	ctx, span := Start(r.Context(), "call")
	r = r.Clone(ctx)
	r.Header.Set(Header, id)
	if span.SpanContext().IsValid() {
		span.Text("server.address", r.URL.Host)
		span.Text("url.path", r.URL.Path)
		propagation.TraceContext{}.Inject(ctx, propagation.HeaderCarrier(r.Header))
	}
	resp, err := t.RoundTripper.RoundTrip(r)
	span.Done(err)
	if err == nil {
		resp.Header.Del(Header) // the response of this peer already has it
	}
	return resp, err
}
