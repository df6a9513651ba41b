package consensus

import (
	"context"
	"log/slog"
	"slices"
	"strings"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/trace"

	"github.com/underlay/underlay/internal/request"
)

// requests has the contexts of the calls in one entry, for logs and traces. A context may have
// ended already, and is never stored in the entry.
type requests []context.Context

// pack returns the requests in the form that the leader receives, nil if there are none.
func (rs requests) pack() (packed []string) {
	for _, ctx := range rs {
		if p := request.Pack(ctx); p != "" {
			if packed == nil {
				packed = make([]string, 0, len(rs))
			}
			packed = append(packed, p)
		}
	}
	return packed
}

// logAttrs returns the attribute that names the requests in log lines.
func (rs requests) logAttrs() []slog.Attr {
	var ids []string
	for _, ctx := range rs {
		if id := request.ID(ctx); id != "" {
			ids = append(ids, id)
		}
	}
	if ids == nil {
		return nil
	}
	return []slog.Attr{slog.String("request", strings.Join(ids, " "))}
}

// tracedStep is a step of the work on an entry, with a span for each traced request.
type tracedStep struct {
	requests requests
	spans    []request.Span
}

// begin starts a tracedStep with a span for each traced request. It allocates nothing if no request
// is traced. The caller must call end.
func (rs requests) begin(name string) tracedStep {
	s := tracedStep{requests: rs}
	for i, above := range rs {
		ctx, span := request.Start(above, name)
		if !span.SpanContext().IsValid() {
			continue
		}
		if s.spans == nil {
			s = tracedStep{slices.Clone(rs), make([]request.Span, 0, len(rs))}
		}
		s.requests[i] = ctx
		s.spans = append(s.spans, span)
	}
	return s
}

// receiveStep decodes the request contexts that another peer has sent with an entry, and starts a
// span for each traced request.
func receiveStep(packed []string, tracer trace.Tracer, name string) tracedStep {
	s := tracedStep{requests: make(requests, len(packed))}
	for i, p := range packed {
		ctx, span := request.Receive(context.Background(), p, tracer, name)
		s.requests[i] = ctx
		if span.SpanContext().IsValid() {
			s.spans = append(s.spans, span)
		}
	}
	return s
}

func (s tracedStep) end(err error, attributes ...attribute.KeyValue) {
	for _, span := range s.spans {
		span.SetAttributes(attributes...)
		span.Done(err)
	}
}
