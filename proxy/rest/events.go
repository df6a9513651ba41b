package rest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/proxy/fault"
)

// heartbeatInterval is the interval of heartbeats. Proxies close silent streams.
const heartbeatInterval = 15 * time.Second

// Events is the source of GET /events.
type Events interface {
	// FollowEvents calls emit for each event after a position, from several goroutines, until ctx
	// ends or emit fails. A nil position is now.
	FollowEvents(ctx context.Context, after *pinset.Position, emit func(api.Event) error) error
}

// events streams server-sent events (HTML standard, section 9.2). They start after the parameter
// since, or after the header Last-Event-ID, which browsers send when they reconnect. Either is an
// event ID or a log index. The status is 410 if later events are no longer kept.
func (h *handlers) events(w http.ResponseWriter, r *http.Request) error {
	after, err := position(r)
	if err != nil {
		return err
	}
	types, err := eventTypes(r)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	defer context.AfterFunc(h.Stopping, cancel)()
	texts := start(ctx, 0, func(ctx context.Context, emit func(string) error) error {
		return h.follow(ctx, after, types, emit)
	})
	begun := sendEvents(w, texts.items, cancel)
	switch err := texts.err; {
	case begun && ctx.Err() == nil: // the client reconnects, and may then get an error status
		data, _ := json.Marshal(map[string]string{"message": err.Error()}) // never fails for a string
		_ = sendText(w, fmt.Sprintf("event: error\ndata: %s\n\n", data))
	case begun:
	case errors.Is(err, pinset.ErrCompacted):
		return fault.Errorf(http.StatusGone, "%w; list the pins again, and follow from now on", err)
	default:
		return err
	}
	return nil
}

// position returns the start of a stream; nil means now.
func position(r *http.Request) (*pinset.Position, error) {
	since := r.URL.Query().Get("since")
	if id := r.Header.Get("Last-Event-ID"); id != "" {
		since = id
	}
	if since == "" {
		return nil, nil
	}
	index, count, within := strings.Cut(since, "-")
	n, err := strconv.ParseUint(index, 10, 64)
	p := pinset.EndOf(n)
	if within && err == nil {
		p.Count, err = strconv.ParseUint(count, 10, 64)
	}
	if err != nil {
		return nil, badRequest("parameter since invalid: %q is neither the ID of an event nor the "+
			"index of a log entry", since)
	}
	return &p, nil
}

// eventTypes returns the selected types of events; nil means all.
func eventTypes(r *http.Request) (types []string, err error) {
	if list := r.URL.Query().Get("type"); list != "" {
		types = strings.Split(list, ",")
	}
	for _, t := range types {
		switch t {
		case api.EventPinned, api.EventUnpinned, api.EventStatus, api.EventMembership:
		default:
			return nil, badRequest("parameter type invalid: %q is not a type of event", t)
		}
	}
	return types, nil
}

// follow encodes the events of the selected types, and emits them.
func (h *handlers) follow(ctx context.Context, after *pinset.Position, types []string,
	emit func(string) error) error {
	return h.Events.FollowEvents(ctx, after, func(e api.Event) error {
		if e.Type != api.EventStart && types != nil && !slices.Contains(types, e.Type) {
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
		return emit(text)
	})
}

// sendEvents sends events and heartbeats until texts is closed, and calls cancel if a write fails.
// The response begins with the first event, so an earlier error can still set the status.
func sendEvents(w http.ResponseWriter, texts <-chan string, cancel func()) (begun bool) {
	text, open := <-texts
	if !open {
		return false
	}
	w.Header().Set("Content-Type", "text/event-stream")
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("X-Accel-Buffering", "no") // nginx would buffer events
	w.WriteHeader(http.StatusOK)
	for heartbeat := time.Tick(heartbeatInterval); open; {
		if sendText(w, text) != nil {
			cancel()
		}
		select {
		case text, open = <-texts:
		case <-heartbeat:
			text = ": still here\n\n"
		}
	}
	return true
}

// sendText writes a text and flushes it.
func sendText(w http.ResponseWriter, text string) error {
	if _, err := io.WriteString(w, text); err != nil {
		return err
	}
	return http.NewResponseController(w).Flush()
}

// Audit is the cluster's audit log.
type Audit interface {
	Entries(ctx context.Context, q api.AuditQuery) ([]api.AuditEntry, error)
}

// audit writes the selected entries as lines of JSON, oldest first.
func (h *handlers) audit(w http.ResponseWriter, r *http.Request) error {
	noPins, err := BoolParam(r, "no-pins")
	if err != nil {
		return err
	}
	limit, err := LimitParam(r, 1000, api.MaxAuditEntries)
	if err != nil {
		return err
	}
	q := api.AuditQuery{Since: r.URL.Query().Get("since"), NoPins: noPins, Limit: limit}
	entries, err := h.Audit.Entries(r.Context(), q)
	if err != nil {
		return err
	}
	w.Header().Set("Content-Type", "application/x-ndjson")
	lines := json.NewEncoder(w)
	for _, e := range entries {
		if err := lines.Encode(e); err != nil {
			return fmt.Errorf("write the audit log: %w", err)
		}
	}
	return nil
}
