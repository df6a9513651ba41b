package rest

import (
	"context"
	"encoding/json"
	"log/slog"
	"net/http"
	"strconv"

	"github.com/underlay/underlay/internal/request"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/pins/pinstatus"
	"github.com/underlay/underlay/proxy/fault"
)

// buffer is the number of items that may wait for a slow client.
const buffer = 1024

// Returns makes the handler of a route that returns one JSON value.
func Returns(call fault.Call) fault.Handler { return fault.JSON(http.StatusOK, call) }

// WithParam is like Returns, for a route with one parameter, which read parses.
func WithParam[T any](read func(*http.Request) (T, error),
	call func(*http.Request, T) (any, error)) fault.Handler {
	return Returns(func(r *http.Request) (any, error) {
		param, err := read(r)
		if err != nil {
			return nil, err
		}
		return call(r, param)
	})
}

// NoContent makes the handler of a route that returns nothing.
func NoContent(do func(*http.Request) error) fault.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		if err := do(r); err != nil {
			return err
		}
		return writeEmpty(w)
	}
}

func writeEmpty(w http.ResponseWriter) error {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(http.StatusNoContent)
	return nil
}

// producer calls emit for each item of a stream. It stops when emit fails or ctx ends.
type producer[T any] = func(ctx context.Context, emit func(T) error) error

// filtered returns an emit function that drops the items for which keep is false.
func filtered[T any](keep func(T) bool, emit func(T) error) func(T) error {
	return func(item T) error {
		if !keep(item) {
			return nil
		}
		return emit(item)
	}
}

// emitAll emits the items of a slice.
func emitAll[T any](items []T, emit func(T) error) (err error) {
	for i := 0; i < len(items) && err == nil; i++ {
		err = emit(items[i])
	}
	return err
}

// stream has the items of a running producer.
type stream[T any] struct {
	items chan T // closed when the producer has returned
	err   error  // of the producer; valid once items is closed
}

// start runs a producer in a goroutine, at most size items ahead of the caller. The caller must
// read all items, and may cancel ctx to end them early. Any goroutine may call emit.
func start[T any](ctx context.Context, size int, produce producer[T]) *stream[T] {
	s := &stream[T]{items: make(chan T, size)}
	go func() {
		defer close(s.items)
		s.err = request.Run(ctx, func() error {
			return produce(ctx, func(item T) error { return syncs.Send(ctx, s.items, item) })
		})
	}()
	return s
}

// Stream sends one JSON line per item of produce. An error before the first line is returned;
// a later one goes in the X-Stream-Error trailer. An empty stream is a 204.
func Stream[T any](logger *slog.Logger, w http.ResponseWriter, r *http.Request,
	produce producer[T]) error {
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	w.Header().Set("Trailer", fault.StreamError)
	lines := newLineWriter(w)
	s := start(ctx, buffer, produce)
	for item := range s.items {
		if !lines.write(item, len(s.items) == 0) {
			cancel()
		}
	}
	switch {
	case lines.sent == 0 && s.err != nil:
		return s.err
	case lines.sent == 0:
		return writeEmpty(w)
	case s.err == nil:
		w.Header().Set(fault.StreamError, "") // browsers need the trailer in any case
		return nil
	}
	errs := []error{s.err}
	if joined, ok := s.err.(interface{ Unwrap() []error }); ok {
		errs = joined.Unwrap()
	}
	for _, e := range errs {
		w.Header().Add(fault.StreamError, e.Error())
	}
	if len(errs) == 1 {
		status := fault.Status(s.err)
		w.Header().Set(http.TrailerPrefix+fault.StreamStatus, strconv.Itoa(status))
		w.Header().Set(http.TrailerPrefix+fault.StreamCode, string(fault.Code(status, s.err)))
	}
	fault.Log(logger, "REST stream failed", r, s.err)
	return nil
}

// lineWriter writes a stream of JSON lines.
type lineWriter struct {
	w        http.ResponseWriter
	enc      *json.Encoder
	statuses statusEncoder
	sent     int
	err      error
}

func newLineWriter(w http.ResponseWriter) *lineWriter {
	return &lineWriter{w: w, enc: json.NewEncoder(w)}
}

// write sends one line, and returns false once the client has disconnected. Callers flush only
// when no other item waits, which saves system calls.
func (l *lineWriter) write(v any, flush bool) bool {
	if l.err != nil {
		return false
	}
	l.sent++
	if l.sent == 1 {
		l.w.Header().Set("Content-Type", "application/json")
		l.w.WriteHeader(http.StatusOK)
	}
	l.err = l.encode(v)
	if l.err == nil && flush {
		http.NewResponseController(l.w).Flush() // unsupported by some writers; the end flushes too
	}
	return l.err == nil
}

func (l *lineWriter) encode(v any) error {
	status, ok := v.(pinstatus.Status)
	if !ok {
		return l.enc.Encode(v)
	}
	line, err := l.statuses.line(status)
	if err == nil {
		_, err = l.w.Write(line)
	}
	return err
}
