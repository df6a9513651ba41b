package console

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"

	"github.com/underlay/underlay/internal/request"
	"github.com/underlay/underlay/proxy/fault"
)

// callAPI sends a request to the REST API or to the credentials API. in is sent and out received as
// JSON; both may be nil. The request counts as one of the user, whose identity is in ctx. It is not
// checked for permissions again: the route of the page has the same scopes.
func (c *Console) callAPI(ctx context.Context, method, route string, in, out any) error {
	body := io.Reader(http.NoBody)
	if in != nil {
		text, err := json.Marshal(in)
		if err != nil {
			return fmt.Errorf("encode the request for %s: %w", route, err)
		}
		body = bytes.NewReader(text)
	}
	r, err := http.NewRequestWithContext(ctx, method, route, body)
	if err != nil {
		return fmt.Errorf("request %s: %w", route, err)
	}
	output, err := serve(c.o.API, r)
	if err != nil || out == nil {
		return err
	}
	if err := json.Unmarshal(output, out); err != nil {
		return fmt.Errorf("decode the response of %s: %w", route, err)
	}
	return nil
}

// runCommand runs a command of the IPFS RPC API, such as files/ls, and returns its output. Like
// callAPI, it acts for the user and does not check permissions again.
func (c *Console) runCommand(ctx context.Context, name string, options url.Values) ([]byte, error) {
	return c.sendCommand(ctx, name, options, "", http.NoBody)
}

// queryCommand runs a command and decodes its JSON output.
func (c *Console) queryCommand(ctx context.Context, name string, options url.Values,
	out any) error {
	output, err := c.runCommand(ctx, name, options)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(output, out); err != nil {
		return fmt.Errorf("decode the output of %s: %w", name, err)
	}
	return nil
}

// feedCommand is runCommand with the files of an upload as its input.
func (c *Console) feedCommand(ctx context.Context, name string, options url.Values,
	form *upload) (output []byte, err error) {
	err = form.feed(ctx, func(contentType string, files io.Reader) (err error) {
		output, err = c.sendCommand(ctx, name, options, contentType, files)
		return err
	})
	return output, err
}

// sendCommand is runCommand with a request body of a content type.
func (c *Console) sendCommand(ctx context.Context, name string, options url.Values,
	contentType string, body io.Reader) (output []byte, err error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, "/api/v0/"+name+"?"+
		options.Encode(), body)
	if err != nil {
		return nil, fmt.Errorf("request %s: %w", name, err)
	}
	if contentType != "" {
		r.Header.Set("Content-Type", contentType)
		r.ContentLength = -1 // unknown
	}
	return serve(c.o.Commands, r)
}

// serve returns the body of a handler's response, or the error that the response reports.
func serve(h http.Handler, r *http.Request) (body []byte, err error) {
	defer func() {
		if p := recover(); p == http.ErrAbortHandler { // as net/http compares it
			err = fault.With(http.StatusServiceUnavailable,
				fmt.Errorf("%s: lost the connection to the peer that ran it", r.URL.Path))
		} else if p != nil {
			panic(p)
		}
	}()
	w := request.Record(h, r)
	if w.Status >= http.StatusMultipleChoices {
		return nil, fault.KuboOf(&http.Response{
			StatusCode: w.Status, Status: http.StatusText(w.Status), Body: io.NopCloser(&w.Body),
		})
	}
	if late := w.Header().Get(fault.StreamError); late != "" {
		return nil, errors.New(late)
	}
	return w.Body.Bytes(), nil
}
