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
	u := &Upload{t, multipart.NewWriter(pipe), pipe, make(chan Reply, 1), make(chan string, 100)}
	ctx, cancel := context.WithTimeout(t.Context(), Timeout)
	t.Cleanup(cancel)
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, url, body)
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Content-Type", u.Form.FormDataContentType())
	for pair := range slices.Chunk(header, 2) {
		req.Header.Set(pair[0], pair[1])
	}
	go u.receive(req)
	return u
}

func (u *Upload) receive(req *http.Request) {
	defer close(u.Response)
	defer close(u.Lines)
	res, err := (&http.Transport{DisableKeepAlives: true}).RoundTrip(req)
	if err != nil {
		return
	}
	defer res.Body.Close()
	var all strings.Builder
	for lines := bufio.NewScanner(res.Body); lines.Scan(); {
		all.WriteString(lines.Text() + "\n")
		u.Lines <- lines.Text()
	}
	u.Response <- Reply{res, all.String()}
}

// Line returns the next line of the response.
func (u *Upload) Line() string {
	u.t.Helper()
	select {
	case line := <-u.Lines:
		return line
	case <-time.After(Timeout):
		u.t.Fatalf("no further line of the answer within %s", Timeout)
		return ""
	}
}

// File writes a file. The server sees its end only when the next one begins.
func (u *Upload) File(name, content string) {
	u.t.Helper()
	part, err := u.Form.CreateFormFile("file", name)
	if err == nil {
		_, err = io.WriteString(part, content)
	}
	if err != nil {
		u.t.Fatal(err)
	}
}

// End completes the upload and returns the response.
func (u *Upload) End() Reply {
	u.t.Helper()
	if err := errors.Join(u.Form.Close(), u.Pipe.Close()); err != nil {
		u.t.Fatal(err)
	}
	return <-u.Response
}
