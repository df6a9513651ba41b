package rpcdiff

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/underlay/underlay/test/apidiff"
)

// responseTimeout is the timeout of a request.
const responseTimeout = 60 * time.Second

// play runs the steps of a case against a target. The fields of a response are "status", "header
// X", "trailer X", "body", "framing", "cut" if the body had not ended in time, and "aborted" if the
// server broke it off. An error means that a step got no response.
func play(ctx context.Context, tg *target, c testCase) ([]apidiff.Response, error) {
	tg.front.begin()
	vars := make(variables)
	var answers []apidiff.Response
	for _, s := range c.steps {
		got, err := tg.send(ctx, s, vars)
		if err != nil {
			return answers, fmt.Errorf("%s: %w", s.label, err)
		}
		answers = append(answers, tg.normalise(s, got, vars))
	}
	return answers, nil
}

// reply is an unprocessed response.
type reply struct {
	*http.Response
	body    string
	cut     bool // the step's time was over before the end of the body
	aborted bool // the connection ended before the body
}

// send sends the request of a step and reads the response.
func (tg *target) send(ctx context.Context, s step, vars variables) (reply, error) {
	limit := responseTimeout
	if s.cut > 0 {
		limit = s.cut
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	req, err := tg.request(ctx, s, vars)
	if err != nil {
		return reply{}, err
	}
	resp, err := tg.front.client().Do(req)
	if s.cut > 0 && errors.Is(err, context.DeadlineExceeded) { // before the headers
		return reply{Response: &http.Response{}, cut: true}, nil
	}
	if err != nil {
		return reply{}, err
	}
	defer resp.Body.Close()
	got, err := io.ReadAll(resp.Body)
	cut := s.cut > 0 && errors.Is(err, context.DeadlineExceeded)
	aborted := errors.Is(err, io.ErrUnexpectedEOF)
	if err != nil && !cut && !aborted {
		return reply{}, fmt.Errorf("read the answer: %w", err)
	}
	return reply{resp, string(got), cut, aborted}, nil
}

func (tg *target) request(ctx context.Context, s step, vars variables) (*http.Request, error) {
	var body io.Reader
	var contentType string
	if s.body != nil {
		var raw []byte
		raw, contentType = s.body(vars)
		body = bytes.NewReader(raw)
	}
	base := tg.front.next()
	url := base + "/api/v0/" + vars.Fill(s.command)
	if query := vars.Query(s.params); query != "" {
		url += "?" + query
	}
	req, err := http.NewRequestWithContext(ctx, s.method, url, body)
	if err != nil {
		return nil, err
	}
	if contentType != "" {
		req.Header.Set("Content-Type", contentType)
	}
	for i := 0; i < len(s.headers); i += 2 {
		value := vars.Fill(strings.ReplaceAll(s.headers[i+1], "$base", base))
		if s.headers[i] == "Host" {
			req.Host = value
		}
		req.Header.Set(s.headers[i], value)
	}
	return req, nil
}
