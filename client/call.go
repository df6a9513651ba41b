package client

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"strings"

	"github.com/underlay/underlay/api"
)

// Error is an error response from the API.
type Error struct {
	Status  int    `json:"Status"`
	Message string `json:"Message"` // for people; its wording may change in any release
	// Code is the kind of the error, for programs. It follows from Status if the response names
	// none, like those of the RPC API and of load balancers.
	Code api.ErrorCode `json:"error_code"`

	notAPI bool
}

// Is makes the response of another server match [ErrNotAPI].
func (e *Error) Is(target error) bool { return e.notAPI && target == ErrNotAPI }

// CodeOf returns the code of the [*Error] in the chain of err, or "" if there is none.
func CodeOf(err error) api.ErrorCode {
	if response, ok := errors.AsType[*Error](err); ok {
		return response.Code
	}
	return ""
}

// withCode returns e, after giving it the code of its status if the response has named none.
func (e *Error) withCode() *Error {
	e.Code = cmp.Or(e.Code, api.CodeOfStatus(e.Status))
	return e
}

// Error implements error.
func (e *Error) Error() string {
	if e.Message == "" {
		return fmt.Sprintf("the peer answers %d %s", e.Status, http.StatusText(e.Status))
	}
	return e.Message
}

var (
	// ErrUnreachable means that there was no complete response.
	ErrUnreachable = errors.New("cannot reach the API")
	// ErrCutOff means that the response ended early. It wraps ErrUnreachable. Behind a load balancer,
	// every failure of a list after its first byte has this form.
	ErrCutOff = fmt.Errorf("%w: the answer was cut off", ErrUnreachable)
)

const maxErrorBytes = 64 << 10

// request describes an API call.
type request struct {
	method, path string // the path is escaped
	query        url.Values
	header       http.Header
	body         any // nil, an io.Reader to upload, or a value to send as JSON
}

// route returns the request for a pattern such as "GET /names/{}". Each argument replaces one {}.
func route(pattern string, args ...string) *request {
	method, path, _ := strings.Cut(pattern, " ")
	for _, arg := range args {
		path = strings.Replace(path, "{}", url.PathEscape(arg), 1)
	}
	return &request{method: method, path: path, query: url.Values{}, header: http.Header{}}
}

// param adds a query parameter, unless it is empty.
func (r *request) param(name, value string) *request {
	if value != "" {
		r.query.Set(name, value)
	}
	return r
}

// flag adds a boolean query parameter, unless it is false.
func (r *request) flag(name string, on bool) *request {
	if on {
		r.query.Set(name, "true")
	}
	return r
}

// params adds query parameters, including empty ones.
func (r *request) params(query url.Values) *request {
	maps.Copy(r.query, query)
	return r
}

func (r *request) withBody(body any) *request {
	r.body = body
	return r
}

// build returns the HTTP request, with the client's credentials.
func (c *Client) build(ctx context.Context, r *request) (*http.Request, error) {
	req, err := http.NewRequestWithContext(ctx, r.method, c.URL()+r.path, nil)
	if err != nil {
		return nil, err
	}
	req.URL.RawQuery = r.query.Encode()
	req.Header = r.header
	switch {
	case c.o.Token != "":
		req.Header.Set("Authorization", "Bearer "+c.o.Token)
	case c.o.User != "":
		req.SetBasicAuth(c.o.User, c.o.Password)
	}
	switch body := r.body.(type) {
	case nil:
	case io.Reader:
		upload(req, body)
	default:
		raw, err := json.Marshal(body)
		if err != nil {
			return nil, err
		}
		req.Header.Set("Content-Type", "application/json")
		req.Body = io.NopCloser(bytes.NewReader(raw))
		req.ContentLength = int64(len(raw))
	}
	return req, nil
}

// upload gives a request a body of unknown length. The request fails as soon as its context ends,
// even while source waits for input. The copying goroutine exits after source's next read.
func upload(req *http.Request, source io.Reader) {
	out, in := io.Pipe()
	req.Body = out
	req.ContentLength = -1
	context.AfterFunc(req.Context(), func() { in.CloseWithError(req.Context().Err()) })
	go func() {
		_, err := io.Copy(in, source)
		in.CloseWithError(err)
	}()
}

// send sends a request and returns the response, which the caller must close. An error response
// becomes an [*Error].
func (c *Client) send(ctx context.Context, r *request) (*http.Response, error) {
	req, err := c.build(ctx, r)
	if err != nil {
		return nil, fmt.Errorf("%s %s: %w", r.method, r.path, err)
	}
	resp, err := c.http.Do(req)
	if err != nil {
		err = cmp.Or(context.Cause(ctx), err)
		if wrapped, ok := errors.AsType[*url.Error](err); ok { // its text would repeat method and URL
			err = wrapped.Err
		}
		if errors.Is(ctx.Err(), context.DeadlineExceeded) { // the peer may only be busy
			return nil, fmt.Errorf("no answer from %s%.0w: %w", c.URL(), ErrUnreachable, err)
		}
		return nil, fmt.Errorf("%w at %s: %w", ErrUnreachable, c.URL(), err)
	}
	if resp.StatusCode < 300 && !isPage(resp) {
		return resp, nil
	}
	defer resp.Body.Close()
	raw, err := io.ReadAll(io.LimitReader(resp.Body, maxErrorBytes))
	if err != nil {
		return nil, fmt.Errorf("read the answer of %s: %w: %w", c.URL(), ErrUnreachable, err)
	}
	if own := pinningError(r, resp.StatusCode, raw); own != nil {
		return nil, own
	}
	other := c.otherServer(resp, raw)
	if resp.StatusCode < 300 { // a page, which the API never sends
		return nil, other
	}
	fault := &Error{Status: resp.StatusCode}
	if json.Unmarshal(raw, fault) != nil { // the body has the status too, as "code"
		fault.Message = strings.TrimSpace(string(raw))
	} else if fault.Message != "" { // the API's own error, whatever headers its operator has added
		other = nil
	}
	if other != nil {
		fault.Message, fault.notAPI = other.Error(), true
	}
	return nil, fault.withCode()
}

// open sends a request and returns the body of the response. If the response fails midway, the body
// ends with that error in place of io.EOF.
func (c *Client) open(ctx context.Context, r *request) (io.ReadCloser, error) {
	resp, err := c.send(ctx, r)
	if err != nil {
		return nil, err
	}
	return checkedBody{resp.Body, ctx, resp}, nil
}

// do sends a request and ignores the body of the response.
func (c *Client) do(ctx context.Context, r *request) error {
	resp, err := c.send(ctx, r)
	if err == nil {
		_ = resp.Body.Close() // the status is the whole result
	}
	return err
}

// call sends a request and decodes the response.
func call[T any](ctx context.Context, c *Client, r *request) (result T, err error) {
	resp, err := c.send(ctx, r)
	if err != nil {
		return result, err
	}
	defer resp.Body.Close()
	if resp.StatusCode == http.StatusNoContent {
		return result, nil
	}
	if err := json.NewDecoder(resp.Body).Decode(&result); err != nil {
		return result, fmt.Errorf("read the answer of %s: %w", c.URL(), err)
	}
	return result, nil
}
