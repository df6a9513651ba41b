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

	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/internal/request"
	"github.com/underlay/underlay/proxy/fault"
)

// callAPI sends a request to the REST API or to the credentials API, as the user. The argument "in"
// becomes the JSON body, and the response is decoded into "out"; both may be nil. The user's
// permissions are not checked again, because the page's own route requires the same scopes.
func (c *call) callAPI(method, route string, in, out any) (err error) {
	var body []byte
	if in != nil {
		body, err = json.Marshal(in)
		if err != nil {
			return fmt.Errorf("encode the request for %s: %w", route, err)
		}
	}
	r, err := http.NewRequestWithContext(c.ctx, method, route, bytes.NewReader(body))
	if err != nil {
		return fmt.Errorf("request %s: %w", route, err)
	}
	return invoke(c.api, r, out)
}

// commandRunner runs the commands of the IPFS RPC API.
type commandRunner struct{ handler http.Handler }

// run runs a command of the IPFS RPC API, such as files/ls. It runs as the user and does not check
// permissions again. Unless out is nil, it receives the output: raw for a *[]byte, and otherwise
// decoded from JSON.
func (r commandRunner) run(ctx context.Context, name string, options url.Values, out any) error {
	return invoke(r.handler, commandRequest(ctx, name, options), out)
}

// streamToCommand runs a command with the files of the upload as its input.
func (c *call) streamToCommand(name string, options url.Values, out any) error {
	return c.upload.stream(c.ctx, func(boundary string, files io.Reader) error {
		r := commandRequest(c.ctx, name, options)
		r.Header.Set("Content-Type", "multipart/form-data; boundary="+boundary)
		r.Body = io.NopCloser(files)
		r.ContentLength = -1 // the length of a streamed upload is unknown
		return invoke(c.commands.handler, r, out)
	})
}

func commandRequest(ctx context.Context, name string, options url.Values) *http.Request {
	r, _ := http.NewRequestWithContext(ctx, http.MethodPost, "/api/v0/"+name+"?"+options.Encode(),
		http.NoBody) // the request is always valid: command names are constants, and options are escaped
	return r
}

// invoke calls a handler, and returns the error that its response reports. If out is a *[]byte,
// invoke stores the raw response body in it. Any other non-nil out is decoded from the body as
// JSON.
func invoke(h http.Handler, r *http.Request, out any) (err error) {
	var watch fault.Watch // the console may overlook this failure, so it is not its request's yet
	r = r.WithContext(watch.Attach(r.Context()))
	defer func() {
		// net/http also compares this panic value with == rather than errors.Is.
		if p := recover(); p == http.ErrAbortHandler {
			err = fault.With(http.StatusServiceUnavailable,
				fmt.Errorf("%s: lost the connection to the peer that ran it", r.URL.Path))
		} else if p != nil {
			panic(p)
		}
	}()
	w := request.Record(h, r)
	if w.Status >= http.StatusMultipleChoices {
		return withBlame(&watch, fault.KuboOf(&http.Response{
			StatusCode: w.Status, Status: http.StatusText(w.Status), Body: io.NopCloser(&w.Body),
		}))
	}
	if late := w.Header().Get(fault.StreamError); late != "" {
		return withBlame(&watch, errors.New(late))
	}
	switch out := out.(type) {
	case nil:
	case *[]byte:
		*out = w.Body.Bytes()
	default:
		if err := json.Unmarshal(w.Body.Bytes(), out); err != nil {
			return fmt.Errorf("decode the response of %s: %w", r.URL.Path, err)
		}
	}
	return nil
}

// withBlame marks the error in an API's response as a refusal, unless it is a failure of the
// cluster that no other member has counted.
func withBlame(watch *fault.Watch, err error) error {
	status := fault.Status(err)
	reported, delegated := watch.Reported()
	unexplained := reported.Err == nil && !delegated && status > http.StatusInternalServerError
	if reported.Outcome == fault.Failed || unexplained {
		return err
	}
	return httperr.Refusal(status, err)
}
