package proxytest

import (
	"bufio"
	"context"
	"errors"
	"io"
	"mime/multipart"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"
)

// Upload is an upload whose client writes the form while it reads the response.
type Upload struct {
	t        testing.TB
	Form     *multipart.Writer
	Pipe     *io.PipeWriter // the request body
	Response chan Reply     // the whole response; closed without one if the request fails
	Lines    chan string    // the lines of the response so far
}

// StartUpload starts an upload, whose files the test then writes. Like stock clients it sends no
// Content-Length. header has pairs of names and values.
func StartUpload(t testing.TB, url string, header ...string) *Upload {
	t.Helper()
	body, pipe := io.Pipe()
	s := &Upload{t, multipart.NewWriter(pipe), pipe, make(chan Reply, 1), make(chan string, 100)}
	ctx, cancel := context.WithTimeout(t.Context(), Timeout)
	t.Cleanup(cancel)
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, url, body)
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Content-Type", s.Form.FormDataContentType())
	for pair := range slices.Chunk(header, 2) {
		req.Header.Set(pair[0], pair[1])
	}
	go s.receive(req)
	return s
}

func (s *Upload) receive(req *http.Request) {
	defer close(s.Response)
	defer close(s.Lines)
	res, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(req)
	if err != nil {
		return
	}
	defer res.Body.Close()
	var all strings.Builder
	for lines := bufio.NewScanner(res.Body); lines.Scan(); {
		all.WriteString(lines.Text() + "\n")
		s.Lines <- lines.Text()
	}
	s.Response <- Reply{res, all.String()}
}

// Line returns the next line of the response.
func (s *Upload) Line() string {
	s.t.Helper()
	select {
	case line := <-s.Lines:
		return line
	case <-time.After(Timeout):
		s.t.Fatalf("no further line of the answer within %s", Timeout)
		return ""
	}
}

// File writes a file. The server sees its end only when the next one begins.
func (s *Upload) File(name, content string) {
	s.t.Helper()
	part, err := s.Form.CreateFormFile("file", name)
	if err == nil {
		_, err = io.WriteString(part, content)
	}
	if err != nil {
		s.t.Fatal(err)
	}
}

// End completes the upload and returns the response.
func (s *Upload) End() Reply {
	s.t.Helper()
	if err := errors.Join(s.Form.Close(), s.Pipe.Close()); err != nil {
		s.t.Fatal(err)
	}
	return <-s.Response
}
