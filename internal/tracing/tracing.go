// Package tracing exports the traces of this process. The standard variables of OpenTelemetry
// configure it: OTEL_TRACES_EXPORTER (otlp; without it there are no traces),
// OTEL_EXPORTER_OTLP_ENDPOINT, OTEL_EXPORTER_OTLP_PROTOCOL (http/protobuf or grpc),
// OTEL_TRACES_SAMPLER and the others. They are read from the process's environment, like kubo's.
package tracing

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	exporters "github.com/ipfs/boxo/tracing"
	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/sdk/resource"
	sdk "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"

	"github.com/underlay/underlay/internal/request"
	"github.com/underlay/underlay/internal/weburl"
)

// Traces exports the traces of the whole process.
type Traces struct {
	// Tracer starts spans; nil: there are no traces.
	Tracer   trace.Tracer
	provider *sdk.TracerProvider
}

// Start starts the export of this process's traces, including the spans of kubo and its libraries.
// Call it once, at the start. Without an exporter in the environment it does nothing. The caller
// must call Close.
func Start(ctx context.Context, name, version string, logger *slog.Logger) (*Traces, error) {
	to, err := exporters.NewSpanExporters(ctx)
	if err != nil {
		return nil, fmt.Errorf("prepare traces: %w", weburl.Hide(err))
	}
	if len(to) == 0 {
		return &Traces{}, nil
	}
	// The environment's attributes come last, so that they have precedence.
	about, err := resource.Merge(resource.NewSchemaless(
		attribute.String("service.name", "underlay"), attribute.String("service.version", version),
		attribute.String("service.instance.id", name),
	), resource.Environment())
	if err != nil {
		return nil, fmt.Errorf("prepare traces: %w", weburl.Hide(err))
	}
	options := []sdk.TracerProviderOption{sdk.WithResource(about)}
	for _, exporter := range to {
		options = append(options, sdk.WithBatcher(exporter))
	}
	provider := sdk.NewTracerProvider(options...)
	otel.SetTracerProvider(provider)
	otel.SetTextMapPropagator(propagation.TraceContext{})
	otel.SetErrorHandler(otel.ErrorHandlerFunc(func(err error) {
		logger.Warn("could not export traces", "error", weburl.Hide(err))
	}))
	return &Traces{Tracer: provider.Tracer(request.Scope), provider: provider}, nil
}

// Close exports the remaining spans. It only logs a failure, because lost spans must not fail a
// clean stop.
func (t *Traces) Close(timeout time.Duration) {
	if t.provider == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	if err := t.provider.Shutdown(ctx); err != nil {
		otel.Handle(fmt.Errorf("send the last traces: %w", err))
	}
}
