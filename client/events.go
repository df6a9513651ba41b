package client

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"strings"
)

// EventOptions select events.
type EventOptions struct {
	Since string   // start after the event with this ID, or after this log entry; empty: now
	Types []string // empty: all
}

// Events calls f for each event, with its JSON, until f fails or the connection closes. A closed
// connection returns [ErrCutOff].
func (c *Client) Events(ctx context.Context, o EventOptions,
	f func(e Event, raw []byte) error) error {
	r := route("GET /events").param("since", o.Since).param("type", strings.Join(o.Types, ","))
	r.header.Set("Accept", "text/event-stream")
	body, err := c.open(ctx, r)
	if err != nil {
		return err
	}
	defer body.Close()
	if err := c.readEvents(body, f); err != nil {
		return err
	}
	if cause := context.Cause(ctx); cause != nil {
		return fmt.Errorf("%w: %w", ErrCutOff, cause)
	}
	return ErrCutOff
}

// readEvents parses server-sent events. Each has one field per line and ends with an empty line. It
// returns nil at the end of the body.
func (c *Client) readEvents(body io.Reader, f func(Event, []byte) error) error {
	lines := wholeLines(body)
	var data []byte
	var kind string
	for lines.Scan() {
		field, value, _ := bytes.Cut(lines.Bytes(), []byte(":"))
		value = bytes.TrimPrefix(value, []byte(" "))
		switch {
		case len(lines.Bytes()) == 0 && len(data) > 0:
			if err := c.event(kind, bytes.TrimSpace(data), f); err != nil {
				return err
			}
			data = data[:0]
			kind = ""
		case string(field) == "event":
			kind = string(value)
		case string(field) == "data":
			data = append(append(data, value...), '\n')
		}
	}
	return nil // a broken connection also ends the stream
}

// event calls f for one event. A final error event explains why the stream ends.
func (c *Client) event(kind string, data []byte, f func(Event, []byte) error) error {
	if kind == "error" {
		var fault struct {
			Message string `json:"Message"`
		}
		if json.Unmarshal(data, &fault) != nil {
			fault.Message = string(data)
		}
		return fmt.Errorf("%w: %s", ErrCutOff, fault.Message)
	}
	var e Event
	if err := json.Unmarshal(data, &e); err != nil {
		return fmt.Errorf("read an event of %s: %w", c.URL(), err)
	}
	return f(e, data)
}
