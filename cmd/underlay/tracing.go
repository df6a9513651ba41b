package main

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

// tracesTimeout bounds the export of the last spans.
const tracesTimeout = 2 * time.Second

// startTracing starts exporting this process's traces, including the spans of kubo and its
// libraries. Call it once at startup, and call stop before exiting.
//
// The standard OpenTelemetry variables configure it: OTEL_TRACES_EXPORTER (otlp; without it the
// tracer is nil), OTEL_EXPORTER_OTLP_ENDPOINT, OTEL_EXPORTER_OTLP_PROTOCOL (http/protobuf or grpc),
// OTEL_TRACES_SAMPLER and the others. They are read from the process's environment, like kubo's.
func startTracing(ctx context.Context, name string,
	logger *slog.Logger) (_ trace.Tracer, stop func(), err error) {
	to, err := exporters.NewSpanExporters(ctx)
	if err != nil {
		return nil, nil, fmt.Errorf("prepare traces: %w", weburl.RedactError(err))
	}
	if len(to) == 0 {
		return nil, func() {}, nil
	}
	// The environment's attributes come last, so that they take precedence.
	about, err := resource.Merge(resource.NewSchemaless(
		attribute.String("service.name", "underlay"), attribute.String("service.version", version()),
		attribute.String("service.instance.id", name),
	), resource.Environment())
	if err != nil {
		return nil, nil, fmt.Errorf("prepare traces: %w", weburl.RedactError(err))
	}
	options := []sdk.TracerProviderOption{sdk.WithResource(about)}
	for _, exporter := range to {
		options = append(options, sdk.WithBatcher(exporter))
	}
	provider := sdk.NewTracerProvider(options...)
	otel.SetTracerProvider(provider)
	otel.SetTextMapPropagator(propagation.TraceContext{})
	otel.SetErrorHandler(otel.ErrorHandlerFunc(func(err error) {
		logger.Warn("could not export traces", "error", weburl.RedactError(err))
	}))
	return provider.Tracer(request.Scope), func() {
		ctx, cancel := context.WithTimeout(context.Background(), tracesTimeout)
		defer cancel()
		if err := provider.Shutdown(ctx); err != nil { // lost spans must not fail a clean stop
			otel.Handle(fmt.Errorf("send the last traces: %w", err))
		}
	}, nil
}
