package rest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/proxy/fault"
)

const (
	// heartbeatInterval is the interval of heartbeats. Proxies close silent streams.
	heartbeatInterval = 15 * time.Second
	// eventStall is the longest time that a client may block a write.
	eventStall = 30 * time.Second
)

// Events is the source of GET /events.
type Events interface {
	// FollowEvents calls emit for each event after a position, from one goroutine, until ctx ends or
	// emit fails. A nil position is now.
	FollowEvents(ctx context.Context, after *consensus.Position, emit func(wire.Event) error) error
}

// events streams server-sent events (HTML standard, section 9.2). They start after the parameter
// since, or after the header Last-Event-ID, which browsers send when they reconnect. It is the ID
// of an event or the index of a log entry. The status is 410 if later events are no longer kept.
func (a *handlers) events(w http.ResponseWriter, r *http.Request) error {
	after, err := position(r)
	if err == nil {
		err = checkTypes(r)
	}
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	if a.Ending != nil {
		defer context.AfterFunc(a.Ending, cancel)()
	}
	stream := &eventStream{w: w, types: r.URL.Query().Get("type")}
	defer http.NewResponseController(w).SetWriteDeadline(time.Time{}) // for the next request
	defer stream.beat(ctx, cancel)()
	err = a.Events.FollowEvents(ctx, after, stream.emit)
	switch {
	case stream.begun() && ctx.Err() == nil:
		stream.fail(err) // the client reconnects, and may then get an error status
	case stream.begun():
	case errors.Is(err, consensus.ErrForgotten):
		return fault.With(http.StatusGone,
			fmt.Errorf("%w; list the pins again, and follow from now on", err))
	default:
		return err
	}
	return nil
}

// position returns the start of a stream; nil means now.
func position(r *http.Request) (*consensus.Position, error) {
	since := r.URL.Query().Get("since")
	if id := r.Header.Get("Last-Event-ID"); id != "" {
		since = id
	}
	if since == "" {
		return nil, nil
	}
	index, count, within := strings.Cut(since, "-")
	n, err := strconv.ParseUint(index, 10, 64)
	p := consensus.Behind(n)
	if within && err == nil {
		p.Count, err = strconv.ParseUint(count, 10, 64)
	}
	if err != nil {
		return nil, badRequest("parameter since invalid: %q is neither the ID of an event nor the "+
			"index of a log entry", since)
	}
	return &p, nil
}

func checkTypes(r *http.Request) error {
	types := r.URL.Query().Get("type")
	if types == "" {
		return nil
	}
	for t := range strings.SplitSeq(types, ",") {
		switch t {
		case wire.EventPinned, wire.EventUnpinned, wire.EventStatus, wire.EventMembership:
		default:
			return badRequest("parameter type invalid: %q is not a type of event", t)
		}
	}
	return nil
}

// eventStream writes events to one client.
type eventStream struct {
	w     http.ResponseWriter
	types string // selected, separated by commas; empty: all

	mu      sync.Mutex
	started bool
}

func (s *eventStream) begun() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.started
}

// emit writes an event if its type is selected.
func (s *eventStream) emit(e wire.Event) error {
	if e.Type != wire.EventStart && s.types != "" && !strings.Contains(","+s.types+",",
		","+e.Type+",") {
		return nil
	}
	data, err := json.Marshal(e)
	if err != nil {
		return fmt.Errorf("encode event: %w", err)
	}
	text := fmt.Sprintf("event: %s\ndata: %s\n\n", e.Type, data)
	if e.ID != "" {
		text = "id: " + e.ID + "\n" + text
	}
	return s.write(text, true)
}

func (s *eventStream) fail(err error) {
	data, _ := json.Marshal(map[string]string{"message": err.Error()}) // never fails for a string
	_ = s.write(fmt.Sprintf("event: error\ndata: %s\n\n", data), true)
}

// write sends a text at once. Only an event starts the stream; earlier heartbeats are dropped.
func (s *eventStream) write(text string, begins bool) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.started && !begins {
		return nil
	}
	if !s.started {
		s.started = true
		s.w.Header().Set("Content-Type", "text/event-stream")
		s.w.Header().Set("Cache-Control", "no-store")
		s.w.Header().Set("X-Accel-Buffering", "no") // nginx would buffer events
		s.w.WriteHeader(http.StatusOK)
	}
	control := http.NewResponseController(s.w)
	if err := control.SetWriteDeadline(time.Now().Add(eventStall)); err != nil &&
		!errors.Is(err, http.ErrNotSupported) {
		return err
	}
	if _, err := io.WriteString(s.w, text); err != nil {
		return err
	}
	return control.Flush()
}

// beat sends heartbeats until ctx ends, and calls gone when one fails. The returned function stops
// it and waits for its end.
func (s *eventStream) beat(ctx context.Context, gone func()) (wait func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() {
		tick := time.NewTicker(heartbeatInterval)
		defer tick.Stop()
		for {
			select {
			case <-tick.C:
				if s.write(": still here\n\n", false) != nil {
					gone()
				}
			case <-ctx.Done():
				return
			}
		}
	})
	return func() {
		cancel()
		running.Wait()
	}
}
