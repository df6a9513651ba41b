package itest

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/getkin/kin-openapi/openapi3"
)

func operationOf(doc *openapi3.T, id string) (string, *openapi3.Operation) {
	for path, item := range doc.Paths.Map() {
		for _, operation := range item.Operations() {
			if operation.OperationID == id {
				return path, operation
			}
		}
	}
	return "", nil
}

// matches sends the request, and compares the response with the description.
func (p *Peer) matches(e example, operation *openapi3.Operation) error {
	server := p.REST
	if strings.HasPrefix(e.url, "/psa/") {
		server = p.API
	}
	req, err := http.NewRequest(e.method, server+e.url, strings.NewReader(e.body))
	if err != nil {
		return err
	}
	if e.body == oneFile {
		req.Header.Set("Content-Type", "multipart/form-data; boundary=x")
	}
	resp, err := p.http.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	described := operation.Responses.Status(e.status)
	if resp.StatusCode != e.status || described == nil {
		return fmt.Errorf("status %d, want %d, described: %v", resp.StatusCode, e.status,
			described != nil)
	}
	if e.status == http.StatusNoContent {
		return nil
	}
	kind, _, _ := strings.Cut(resp.Header.Get("Content-Type"), ";")
	media := described.Value.Content.Get(kind)
	if media == nil {
		return fmt.Errorf("openapi.yaml has no answer of type %q", kind)
	}
	if kind == "text/plain" {
		return nil
	}
	lines, err := firstLines(resp.Body, kind)
	if err != nil {
		return err
	}
	for _, line := range lines {
		var value any
		if err := json.Unmarshal(line, &value); err != nil {
			return fmt.Errorf("%q: %w", line, err)
		}
		if err := media.Schema.Value.VisitJSON(value); err != nil {
			return fmt.Errorf("%q: %w", line, err)
		}
	}
	return nil
}

// firstLines returns the JSON objects of a response. A stream of events does not end, so only its
// first event is returned.
func firstLines(body io.Reader, kind string) ([][]byte, error) {
	if kind != "text/event-stream" {
		all, err := io.ReadAll(body)
		return bytes.Split(bytes.TrimSpace(all), []byte("\n")), err
	}
	found := make(chan []byte, 1)
	go func() {
		defer close(found)
		var seen []byte
		for buf := make([]byte, 1024); ; {
			n, err := body.Read(buf)
			seen = append(seen, buf[:n]...)
			if _, data, ok := bytes.Cut(seen, []byte("data: ")); ok {
				if line, _, whole := bytes.Cut(data, []byte("\n")); whole {
					found <- line
					return
				}
			}
			if err != nil {
				return
			}
		}
	}()
	select {
	case line := <-found:
		return [][]byte{line}, nil
	case <-time.After(time.Minute):
		return nil, errors.New("no event within a minute")
	}
}
