package logging

import (
	"bytes"
	"io"
	"log/slog"
	"strings"
	"sync"

	golog "github.com/ipfs/go-log/v2"
	"github.com/libp2p/go-libp2p/gologshim"
)

// Name is the attribute with the name of a logger.
const Name = "logger"

// Options configure a Stream.
type Options struct {
	Writer      io.Writer // an [Output], unless it never blocks
	JSON        bool      // one object per line; otherwise text
	RecentBytes int       // bytes of the latest lines that Recent returns
}

// Stream receives all lines. Any goroutine may call its methods.
type Stream struct {
	out    slog.Handler // formats and writes; knows no levels
	output *Output      // nil with another writer
	recent *recentLines
	names  sync.Map // member names by ID

	mu        sync.RWMutex
	followers map[*follower]struct{}
}

// New returns a stream that writes to o.Writer.
func New(o Options) *Stream {
	s := &Stream{recent: &recentLines{maxBytes: o.RecentBytes},
		followers: make(map[*follower]struct{})}
	w := io.MultiWriter(s.recent, o.Writer)
	all := &slog.HandlerOptions{Level: slog.Level(-128)} // handler has already checked the level
	s.out = slog.NewTextHandler(w, all)
	if o.JSON {
		s.out = slog.NewJSONHandler(w, all)
	}
	if output, ok := o.Writer.(*Output); ok {
		s.output = output
		output.reportDropsTo(s.Logger(Main))
	}
	return s
}

// Dropped returns the number of lines that the stream's Output has dropped. s may be nil.
func (s *Stream) Dropped() uint64 {
	if s == nil || s.output == nil {
		return 0
	}
	return s.output.dropped.Load()
}

// Flush waits up to FatalTimeout until the stream of l has written its lines, before an exit. It
// does nothing if l writes to no Stream.
func Flush(l *slog.Logger) {
	if h, ok := l.Handler().(*handler); ok {
		h.stream.output.Flush(FatalTimeout)
	}
}

// Logger returns a named logger that writes to the stream.
func (s *Stream) Logger(name string) *slog.Logger { return slog.New(newHandler(s, name)) }

// Capture redirects all libraries of this process to the stream: those that use go-log or the
// underlying zap, libp2p, and the defaults of log/slog and log. Call it at the start, before any of
// them logs. Only one stream of a process may do so.
func (s *Stream) Capture() {
	golog.SetPrimaryCore(&core{stream: s})
	gologshim.SetDefaultHandler(s.Logger(Standard).Handler())
	slog.SetDefault(s.Logger(Standard))
}

// Recent returns the latest lines, oldest first, as they were written.
func (s *Stream) Recent() []byte { return s.recent.bytes() }

// Named returns a logger with a name. If it writes to a Stream, the levels of that name apply.
func Named(l *slog.Logger, name string) *slog.Logger { return l.With(slog.String(Name, name)) }

// recentLines keeps the latest lines, up to maxBytes. It drops any line longer than that.
type recentLines struct {
	maxBytes int

	mu sync.Mutex
	lineQueue
}

// Write implements io.Writer. The handlers write whole lines, one at a time.
func (r *recentLines) Write(line []byte) (int, error) {
	if len(line) > r.maxBytes {
		return len(line), nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.push(line, r.maxBytes)
	return len(line), nil
}

func (r *recentLines) bytes() []byte {
	r.mu.Lock()
	defer r.mu.Unlock()
	return bytes.Join(r.lines, nil)
}

// Members have Ed25519 keys, so their IDs have this prefix and length.
const (
	idPrefix = "12D3KooW"
	idLength = 52
)

// NameMember makes the stream of l show a member's name beside its ID: a line with peer=ID also
// gets peer_name=NAME. It does nothing if l writes to no Stream.
func NameMember(l *slog.Logger, id, name string) {
	if h, ok := l.Handler().(*handler); ok && name != "" {
		h.stream.names.Store(id, name)
	}
}

// memberNames returns a name for each attribute that is the ID of a member, and for an error that
// mentions one.
func (s *Stream) memberNames(r slog.Record) (names []slog.Attr) {
	r.Attrs(func(a slog.Attr) bool {
		if kind := a.Value.Kind(); kind != slog.KindString && kind != slog.KindAny {
			return true
		}
		text := a.Value.String()
		suffix := "_name"
		i := strings.Index(text, idPrefix)
		switch {
		case i < 0 || len(text) < i+idLength:
			return true
		case a.Key == "error":
			text = text[i : i+idLength]
			suffix = "_peer_name"
		}
		if name, ok := s.names.Load(text); ok {
			names = append(names, slog.Any(a.Key+suffix, name))
		}
		return true
	})
	return names
}
