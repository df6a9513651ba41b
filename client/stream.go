package client

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
)

const (
	streamError  = "X-Stream-Error"  // the trailer with errors that follow the first line
	streamStatus = "X-Stream-Status" // the trailer with the status of a single such error
	maxLine      = 16 << 20          // bytes
)

// stream sends a request and calls f for each JSON line of the response, until f fails. Errors in
// the trailer are returned at the end.
func stream[T any](ctx context.Context, c *Client, r *request, f func(T) error) error {
	resp, err := c.send(ctx, r)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	lines := wholeLines(resp.Body)
	for lines.Scan() {
		line := bytes.TrimSpace(lines.Bytes())
		if len(line) == 0 {
			continue
		}
		var item T
		if err := c.parse(line, &item); err != nil {
			return err
		}
		if err := f(item); err != nil {
			return err
		}
	}
	if err := lines.Err(); err != nil {
		return fmt.Errorf("%w: %w", ErrCutOff, cmp.Or(context.Cause(ctx), err))
	}
	return trailer(resp)
}

// wholeLines reads a body line by line. An unfinished last line is an error.
func wholeLines(body io.Reader) *bufio.Scanner {
	lines := bufio.NewScanner(body)
	lines.Buffer(make([]byte, 64<<10), maxLine)
	lines.Split(func(data []byte, atEnd bool) (int, []byte, error) {
		n, line, _ := bufio.ScanLines(data, false) // it never fails
		if n == 0 && atEnd && len(data) > 0 {
			return 0, nil, io.ErrUnexpectedEOF
		}
		return n, line, nil
	})
	return lines
}

// parse decodes an item. It calls UnmarshalJSON directly, because json.Unmarshal would scan the
// line twice more.
func (c *Client) parse(line []byte, item any) (err error) {
	if own, ok := item.(json.Unmarshaler); ok {
		err = own.UnmarshalJSON(line)
	} else {
		err = json.Unmarshal(line, item)
	}
	if err != nil {
		return fmt.Errorf("read the answer of %s: %w", c.URL(), err)
	}
	return nil
}

// trailer returns the errors that follow the body.
func trailer(resp *http.Response) error {
	if status, err := strconv.Atoi(resp.Trailer.Get(streamStatus)); err == nil {
		return &Error{Status: status, Message: resp.Trailer.Get(streamError)}
	}
	var faults []error
	for _, text := range resp.Trailer.Values(streamError) {
		if text != "" {
			faults = append(faults, errors.New(text))
		}
	}
	return errors.Join(faults...)
}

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
		var fault struct{ Message string }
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
