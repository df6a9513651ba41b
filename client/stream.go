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

	"github.com/underlay/underlay/api"
)

const (
	streamError  = "X-Stream-Error"  // the trailer with errors that follow the first line
	streamStatus = "X-Stream-Status" // the trailer with the status of a single such error
	streamCode   = "X-Stream-Code"   // the trailer with the code of that error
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
		return cutOffError(ctx, err)
	}
	return trailerError(resp)
}

// logHint follows the error of an aborted response, which cannot carry its reason.
const logHint = "; the peer's log may have the reason"

// cutOffError explains the error of a read from a response.
func cutOffError(ctx context.Context, err error) error {
	if cause := context.Cause(ctx); cause != nil {
		return fmt.Errorf("%w: %w", ErrCutOff, cause)
	}
	return fmt.Errorf("%w: %w%s", ErrCutOff, err, logHint)
}

// checkedBody is the body of a response. It ends with io.EOF only if the response has succeeded.
type checkedBody struct {
	io.Closer
	ctx  context.Context // of the request
	resp *http.Response
}

// Read implements io.Reader.
func (b checkedBody) Read(p []byte) (int, error) {
	n, err := b.resp.Body.Read(p)
	switch {
	case errors.Is(err, io.EOF):
		err = cmp.Or(trailerError(b.resp), io.EOF)
	case err != nil && b.ctx.Err() == nil:
		err = fmt.Errorf("the download was cut off: %w%s", err, logHint)
	}
	return n, err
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

// trailerError returns the errors that follow the body.
func trailerError(resp *http.Response) error {
	if status, err := strconv.Atoi(resp.Trailer.Get(streamStatus)); err == nil {
		late := &Error{Status: status, Message: resp.Trailer.Get(streamError),
			Code: api.ErrorCode(resp.Trailer.Get(streamCode))}
		return late.withCode()
	}
	var faults []error
	for _, text := range resp.Trailer.Values(streamError) {
		if text != "" {
			faults = append(faults, errors.New(text))
		}
	}
	return errors.Join(faults...)
}
