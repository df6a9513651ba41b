package logging

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"sync"

	golog "github.com/ipfs/go-log/v2"
	"go.uber.org/zap/zapcore"
)

// maxLag is how many lines a follower may lag before it misses some.
const maxLag = 1024

// follower receives new lines in the format of go-log.
type follower struct {
	minLevel slog.Level
	format   slog.Handler // writes to the follower
	lines    chan []byte
	lost     int
	rest     []byte // remainder of a partially read line
	end      func()
	ended    chan struct{}
}

// Follow returns new lines of at least the given level (empty: any level), one JSON object each.
// Read waits for the next line. Close ends it.
func (s *Stream) Follow(least string) (io.ReadCloser, error) {
	level := zapcore.DebugLevel
	if least != "" {
		parsed, err := golog.Parse(least)
		if err != nil {
			return nil, fmt.Errorf("setting log level %s: %w", least, err)
		}
		level = zapcore.Level(parsed)
	}
	f := &follower{minLevel: slogLevel(level), lines: make(chan []byte, maxLag),
		ended: make(chan struct{})}
	f.format = slog.NewJSONHandler(f, &slog.HandlerOptions{Level: slog.Level(-128),
		ReplaceAttr: asGoLog})
	f.end = sync.OnceFunc(func() {
		s.mu.Lock()
		delete(s.followers, f)
		s.mu.Unlock()
		close(f.ended)
	})
	s.mu.Lock()
	s.followers[f] = struct{}{}
	s.mu.Unlock()
	return f, nil
}

// follow passes a line to the followers of the stream.
func (s *Stream) follow(ctx context.Context, r slog.Record,
	decorate func(slog.Handler) slog.Handler) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	for f := range s.followers {
		if r.Level >= f.minLevel {
			_ = decorate(f.format).Handle(ctx, r) // Write never fails
		}
	}
}

// Write receives a line from format, which calls it for one line at a time.
func (f *follower) Write(line []byte) (int, error) {
	const notice = `{"level":"warn","logger":%q,"msg":"this follower was too slow and has missed ` +
		`lines","lines":%d}` + "\n"
	if f.lost > 0 && f.send(fmt.Appendf(nil, notice, Standard, f.lost)) {
		f.lost = 0
	}
	if !f.send(bytes.Clone(line)) {
		f.lost++
	}
	return len(line), nil
}

func (f *follower) send(line []byte) bool {
	select {
	case f.lines <- line:
		return true
	default:
		return false
	}
}

// Read implements io.Reader.
func (f *follower) Read(to []byte) (int, error) {
	if len(f.rest) == 0 {
		select {
		case f.rest = <-f.lines:
		case <-f.ended:
			return 0, io.EOF
		}
	}
	n := copy(to, f.rest)
	f.rest = f.rest[n:]
	return n, nil
}

// Close implements io.Closer. It may be called more than once, and while Read waits.
func (f *follower) Close() error {
	f.end()
	return nil
}

// asGoLog renames the standard attributes to those of go-log.
func asGoLog(groups []string, a slog.Attr) slog.Attr {
	if len(groups) > 0 {
		return a
	}
	switch a.Key {
	case slog.TimeKey:
		a.Key = "ts"
	case slog.LevelKey:
		a.Value = slog.StringValue(strings.ToLower(a.Value.String()))
	}
	return a
}
