package main

import (
	"context"
	"io"
	"log/slog"
	"net/http"
	"time"

	"go.opentelemetry.io/otel/trace"

	"github.com/underlay/underlay/cmd/underlay/cli"
	"github.com/underlay/underlay/cmd/underlay/meter"
	"github.com/underlay/underlay/config"
	"github.com/underlay/underlay/internal/logging"
	"github.com/underlay/underlay/internal/request"
	"github.com/underlay/underlay/internal/tracing"
	"github.com/underlay/underlay/proxy/rpc"
)

const (
	recentLog     = 1 << 20         // bytes kept for reports
	tracesTimeout = 2 * time.Second // for the last traces
)

// observation has the log stream, traces and metrics of a process.
type observation struct {
	logs    *logging.Stream // nil in tests
	tracer  trace.Tracer    // nil: no traces
	figures *meter.Meter    // set by serve
}

// observed runs a peer with a log stream, and with traces as the environment configures them. load
// reloads the settings.
func observed(ctx context.Context, conf config.Config, load func() (config.Config, error),
	env environment) (err error) {
	if err := (logging.Levels{}).Set(conf.Log.Level, conf.Log.Levels); err != nil {
		return err
	}
	env.logs = newStream(conf.Log, env.stderr)
	env.logs.Capture()
	logger := env.logs.Logger(logging.Main)
	traces, err := tracing.Start(ctx, conf.Name, version(), logger)
	if err != nil {
		return cli.UsageError{Err: err}
	}
	env.tracer = traces.Tracer
	env.live = newSettings(conf, load, logger)
	env.live.parts = append(env.live.parts, logPart())
	defer traces.Close(tracesTimeout)
	return serveUntilDone(ctx, conf, logger, env)
}

func newStream(c config.Log, w io.Writer) *logging.Stream {
	return logging.New(logging.Options{Writer: w, JSON: c.Format == "json", Keep: recentLog})
}

// tail returns the log stream for log/tail.
func (o observation) tail() rpc.Logs {
	if o.logs == nil {
		return nil
	}
	return o.logs
}

// requests adds logs, traces and recovery from panics to h.
func (o observation) requests(server string, public bool, logger *slog.Logger,
	h http.Handler) http.Handler {
	return request.Handler(request.Options{
		Server: server, Public: public, Logger: logging.Named(logger, logging.Requests), Tracer: o.tracer,
		Panicked: o.figures.Panics(server),
	}, h)
}
