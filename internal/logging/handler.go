package logging

import (
	"context"
	"log/slog"
	"slices"

	golog "github.com/ipfs/go-log/v2"
	"go.uber.org/zap/zapcore"

	"github.com/underlay/underlay/internal/request"
)

// requestKey is the attribute with the ID of a request.
const requestKey = "request"

// handler writes the lines of one logger to a stream. It implements slog.Handler.
type handler struct {
	stream     *Stream
	name       string
	level      zapcore.LevelEnabler // level of the name
	decorators []func(slog.Handler) slog.Handler
	out        slog.Handler // the stream's handler with the name and all decorators
}

func newHandler(s *Stream, name string) *handler {
	h := &handler{stream: s, name: name, level: golog.Logger(name).Desugar().Core()}
	h.out = h.decorate(s.out)
	return h
}

// decorate adds the name, attributes and groups of h to a formatting handler.
func (h *handler) decorate(out slog.Handler) slog.Handler {
	out = out.WithAttrs([]slog.Attr{slog.String(Name, h.name)})
	for _, with := range h.decorators {
		out = with(out)
	}
	return out
}

// Enabled implements slog.Handler.
func (h *handler) Enabled(_ context.Context, level slog.Level) bool {
	return h.level.Enabled(zapLevel(level))
}

// Handle implements slog.Handler.
func (h *handler) Handle(ctx context.Context, r slog.Record) error {
	more := h.stream.memberNames(r)
	if id := request.ID(ctx); id != "" {
		more = append(more, slog.String(requestKey, id))
	}
	if len(more) > 0 {
		r = r.Clone()
		r.AddAttrs(more...)
	}
	h.stream.follow(ctx, r, h.decorate)
	return h.out.Handle(ctx, r)
}

// WithAttrs implements slog.Handler. The attribute "logger" sets the logger's name.
func (h *handler) WithAttrs(attrs []slog.Attr) slog.Handler {
	named := newHandler(h.stream, h.name)
	if i := slices.IndexFunc(attrs, isName); i >= 0 {
		named = newHandler(h.stream, attrs[i].Value.String())
		attrs = slices.DeleteFunc(slices.Clone(attrs), isName)
	}
	named.decorators = h.decorators
	return named.withDecorator(func(out slog.Handler) slog.Handler { return out.WithAttrs(attrs) })
}

func isName(a slog.Attr) bool { return a.Key == Name }

// WithGroup implements slog.Handler.
func (h *handler) WithGroup(group string) slog.Handler {
	return h.withDecorator(func(out slog.Handler) slog.Handler { return out.WithGroup(group) })
}

func (h *handler) withDecorator(with func(slog.Handler) slog.Handler) *handler {
	next := *h
	next.decorators = append(slices.Clip(h.decorators), with)
	next.out = next.decorate(h.stream.out)
	return &next
}

// zapLevel returns the level of go-log for a line.
func zapLevel(l slog.Level) zapcore.Level {
	switch {
	case l >= slog.LevelError:
		return zapcore.ErrorLevel
	case l >= slog.LevelWarn:
		return zapcore.WarnLevel
	case l >= slog.LevelInfo:
		return zapcore.InfoLevel
	default:
		return zapcore.DebugLevel
	}
}

// slogLevel returns the level of a library's line.
func slogLevel(l zapcore.Level) slog.Level {
	switch {
	case l >= zapcore.ErrorLevel:
		return slog.LevelError
	case l == zapcore.WarnLevel:
		return slog.LevelWarn
	case l == zapcore.InfoLevel:
		return slog.LevelInfo
	default:
		return slog.LevelDebug
	}
}
