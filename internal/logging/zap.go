package logging

import (
	"context"
	"log/slog"
	"slices"
	"strings"

	"go.uber.org/zap/zapcore"
)

// core receives lines from zap, on which go-log's loggers are built. Those have already checked
// their levels.
type core struct {
	stream *Stream
	fields []zapcore.Field
}

var _ zapcore.Core = (*core)(nil)

// Enabled implements zapcore.Core.
func (c *core) Enabled(zapcore.Level) bool { return true }

// With implements zapcore.Core.
func (c *core) With(fields []zapcore.Field) zapcore.Core {
	return &core{c.stream, append(slices.Clip(c.fields), fields...)}
}

// Check implements zapcore.Core.
func (c *core) Check(e zapcore.Entry, to *zapcore.CheckedEntry) *zapcore.CheckedEntry {
	return to.AddCore(e, c)
}

// Write implements zapcore.Core.
func (c *core) Write(e zapcore.Entry, fields []zapcore.Field) error {
	name := e.LoggerName
	if name == "" {
		name = Standard
	}
	h := newHandler(c.stream, name)
	level := slogLevel(e.Level)
	// This line did not come through a logger of go-log, so its level is still unchecked.
	if e.LoggerName == "" && !h.Enabled(context.Background(), level) {
		return nil
	}
	r := slog.NewRecord(e.Time, level, strings.TrimSpace(e.Message), 0)
	for _, f := range slices.Concat(c.fields, fields) {
		r.AddAttrs(attributes(f)...)
	}
	if e.Caller.Defined {
		r.AddAttrs(slog.String("caller", e.Caller.TrimmedPath()))
	}
	if e.Level > zapcore.ErrorLevel { // zap exits or panics next
		defer c.stream.output.Flush(FatalTimeout)
	}
	return h.Handle(context.Background(), r)
}

// Sync implements zapcore.Core.
func (c *core) Sync() error { return nil }

// attributes returns the attributes of a field. Some kinds of fields have none or several.
func attributes(f zapcore.Field) []slog.Attr {
	m := zapcore.NewMapObjectEncoder()
	f.AddTo(m)
	var attrs []slog.Attr
	for key, value := range m.Fields {
		attrs = append(attrs, slog.Any(key, value))
	}
	return attrs
}
