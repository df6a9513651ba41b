package rest

import (
	"context"
	"encoding/json"
	"net/http"
	"strconv"

	"github.com/underlay/underlay/internal/deliver"
	"github.com/underlay/underlay/internal/request"
	"github.com/underlay/underlay/proxy/fault"
)

// buffer is the number of items that may wait for a slow client.
const buffer = 1024

// returns makes the handler of a route that returns one JSON value.
func returns(call fault.Call) fault.Handler { return fault.JSON(http.StatusOK, call) }

// noContent makes the handler of a route that returns nothing.
func noContent(do func(*http.Request) error) fault.Handler {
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

// writeStream sends one JSON line per item of produce. show converts an item, or drops it.
// It returns an error before the first line; a later one is in the trailer X-Stream-Error. An
// empty stream is a 204. produce may close the channel. writeStream waits for its end.
func writeStream[T any](a *handlers, w http.ResponseWriter, r *http.Request,
	produce func(context.Context, chan<- T) error, show func(T) (any, bool),
) error {
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	w.Header().Set("Trailer", fault.StreamError)
	lines := lineWriter{w: w, enc: json.NewEncoder(w)}
	err := pump(ctx, produce, func(item T, last bool) {
		if v, keep := show(item); keep && lines.err == nil {
			if lines.write(v, last); lines.err != nil {
				cancel() // the client has disconnected
			}
		}
	})
	switch {
	case lines.sent == 0 && err != nil:
		return err
	case lines.sent == 0:
		return writeEmpty(w)
	case err == nil:
		w.Header().Set(fault.StreamError, "") // browsers need the trailer in any case
		return nil
	}
	errs := split(err)
	for _, e := range errs {
		w.Header().Add(fault.StreamError, e.Error())
	}
	if len(errs) == 1 {
		w.Header().Set(http.TrailerPrefix+fault.StreamStatus, strconv.Itoa(fault.Status(err)))
	}
	a.Logger.Warn("REST stream failed", "method", r.Method, "path", r.URL.Path, "sent", lines.sent,
		"error", err)
	return nil
}

// pump runs produce, calls take with each of its items, and returns its error. last reports that no
// other item is waiting. produce may close the channel.
func pump[T any, C chan T | chan<- T](ctx context.Context, produce func(context.Context, C) error,
	take func(item T, last bool)) error {
	out, done := make(chan T, buffer), make(chan error, 1)
	go func() { done <- request.Run(ctx, func() error { return produce(ctx, out) }) }()
	for {
		select {
		case item, open := <-out:
			if !open {
				return <-done
			}
			take(item, len(out) == 0)
		case err := <-done:
			for left := len(out); left > 0; left-- {
				take(<-out, left == 1)
			}
			return err
		}
	}
}

// deliverAll sends items to out, until ctx ends.
func deliverAll[T any](ctx context.Context, out chan<- T, items []T) (err error) {
	for i := 0; i < len(items) && err == nil; i++ {
		err = deliver.To(ctx, out, items[i])
	}
	return err
}

// split returns the parts of a joined error.
func split(err error) []error {
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		return joined.Unwrap()
	}
	return []error{err}
}

// lineAppender is an item that encodes its own JSON line.
type lineAppender interface {
	appendLine(b []byte) ([]byte, error)
}

// lineWriter writes a stream of JSON lines.
type lineWriter struct {
	w    http.ResponseWriter
	enc  *json.Encoder
	line []byte // of a lineAppender
	sent int
	err  error
}

// write sends one line. Callers flush only when no other item waits, which saves system calls.
func (l *lineWriter) write(v any, flush bool) {
	if l.sent == 0 {
		l.w.Header().Set("Content-Type", "application/json")
		l.w.WriteHeader(http.StatusOK)
	}
	l.sent++
	if l.err = l.encode(v); l.err == nil && flush {
		http.NewResponseController(l.w).Flush() // unsupported by some writers; the end flushes too
	}
}

func (l *lineWriter) encode(v any) (err error) {
	own, ok := v.(lineAppender)
	if !ok {
		return l.enc.Encode(v)
	}
	if l.line, err = own.appendLine(l.line[:0]); err != nil {
		return err
	}
	_, err = l.w.Write(l.line)
	return err
}

// keep shows every item unchanged.
func keep[T any](item T) (any, bool) { return item, true }
