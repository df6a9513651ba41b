package logging

import (
	"io"
	"log/slog"
	"sync"

	golog "github.com/ipfs/go-log/v2"
	"github.com/libp2p/go-libp2p/gologshim"
)

// Name is the attribute with the name of a logger.
const Name = "logger"

// Options configure a Stream.
type Options struct {
	Writer io.Writer
	JSON   bool // one object a line; else text
	Keep   int  // bytes of the latest lines that Recent returns
}

// Stream receives all lines. Any goroutine may call its methods.
type Stream struct {
	out    slog.Handler // formats and writes; knows no levels
	recent *recent
	names  sync.Map // of the members, by ID

	mu        sync.RWMutex
	followers map[*follower]struct{}
}

// New returns a stream that writes to o.Writer.
func New(o Options) *Stream {
	s := &Stream{recent: newRecent(o.Keep), followers: make(map[*follower]struct{})}
	w := &tee{to: o.Writer, keep: s.recent}
	all := &slog.HandlerOptions{Level: slog.Level(-128)} // handler checks levels before
	if s.out = slog.NewTextHandler(w, all); o.JSON {
		s.out = slog.NewJSONHandler(w, all)
	}
	return s
}

// Logger returns the logger of a name that writes to the stream.
func (s *Stream) Logger(name string) *slog.Logger { return slog.New(newHandler(s, name)) }

// Capture redirects all libraries of this process to the stream: those that use go-log or zap below
// it, libp2p, and the defaults of log/slog and log. Call it at the start, before any of them logs.
// Only one stream of a process may do so.
func (s *Stream) Capture() {
	golog.SetPrimaryCore(&core{stream: s})
	gologshim.SetDefaultHandler(s.Logger(Standard).Handler())
	slog.SetDefault(s.Logger(Standard))
}

// Recent returns the latest lines, oldest first, as they were written.
func (s *Stream) Recent() []byte { return s.recent.bytes() }

// Named returns a logger with a name. If it writes to a Stream, the levels of that name apply.
func Named(l *slog.Logger, name string) *slog.Logger { return l.With(slog.String(Name, name)) }

// tee writes each line to a writer and to recent.
type tee struct {
	to   io.Writer
	keep *recent
}

// Write implements io.Writer. The handlers write whole lines, one at a time.
func (t *tee) Write(line []byte) (int, error) {
	t.keep.add(line)
	return t.to.Write(line)
}
