package rest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"mime/multipart"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/proxy/fault"
	"github.com/underlay/underlay/test/proxytest"
)

// A client that reads while it sends gets each file when it is stored.
func TestRESTAddShowsFilesToADirectClient(t *testing.T) {
	api := serve(t, newFake(), nil)
	s := proxytest.StartUpload(t, api.URL+"/add")
	s.File("one", "first file")
	s.File("two", "second file") // ends the first one
	if line := s.Line(); !strings.Contains(line, `"name":"one"`) {
		t.Errorf("the first line is %s", line)
	}
	if got := s.End(); got.StatusCode != http.StatusOK || got.Trailer.Get(fault.StreamError) != "" ||
		strings.Count(got.Text, "\n") != 2 {
		t.Errorf("answer %d, %s, trailer %v", got.StatusCode, got.Text, got.Trailer)
	}
}

// Through a proxy, the response comes after the upload, so an error sets the status.
func TestRESTAddThroughAProxyRespondsAtTheEnd(t *testing.T) {
	f := newFake()
	api := serve(t, f, nil)
	upload := func() proxytest.Reply {
		s := proxytest.StartUpload(t, api.URL+"/add?progress=true", "X-Forwarded-For", "192.0.2.1")
		for i := range 30 { // more than the buffers of the connection
			s.File(fmt.Sprint(i), strings.Repeat("x", 100_000+i))
		}
		select {
		case line := <-s.Lines:
			t.Errorf("%s came before the end of the upload", line)
		default:
		}
		return s.End()
	}
	if got := upload(); got.StatusCode != http.StatusOK || strings.Count(got.Text, `"cid"`) < 30 ||
		got.Header.Get("X-Chunked-Output") == "" {
		t.Errorf("answer %d, header %v, %d bytes", got.StatusCode, got.Header, len(got.Text))
	}
	if pinned := f.changes(); len(pinned) != 30 {
		t.Errorf("%d roots pinned", len(pinned))
	}
	f.fail = errors.New("store closed")
	if got := upload(); got.StatusCode != http.StatusInternalServerError ||
		!strings.Contains(got.Text, "store closed") || got.Trailer.Get(fault.StreamError) != "" {
		t.Errorf("error: answer %d, %s, trailer %v", got.StatusCode, got.Text, got.Trailer)
	}
}

// Empty, damaged and unsupported uploads get the status 400 and pin nothing.
func TestRESTAddRefusesBadUploads(t *testing.T) {
	const form = "multipart/form-data; boundary=x"
	for name, c := range map[string]struct{ query, contentType, body, says string }{
		"no part":         {"", form, "--x--\r\n", "the upload has no file"},
		"no CAR":          {"?format=car", form, "--x--\r\n", "the upload has no file"},
		"cut in a header": {"", form, "--x\r\nContent-Dis", "malformed MIME header"},
		"cut in a file": {"", form, "--x\r\nContent-Disposition: form-data; name=\"file\"; " +
			"filename=\"f\"\r\n\r\nabc", "ends in the middle"},
		"no CAR file": {"?format=car", form, "--x\r\nContent-Disposition: form-data; " +
			"name=\"file\"; filename=\"f\"\r\n\r\nabc\r\n--x--\r\n", `"f is not a CAR file`},
		"no boundary":  {"", "multipart/form-data", "x", "no multipart boundary"},
		"another type": {"", "application/json", "{}", "isn't multipart"},
		"nocopy":       {"?nocopy=true", form, "--x--\r\n", "parameter nocopy invalid"},

		"unknown profile": {"?cid-profile=v2", form, "", "use unixfs-v1-2025 or unixfs-v0-2015"},
		"empty profile":   {"?cid-profile=", form, "", "not a known CID profile"},
		"no profile":      {"?format=unixfs-profile", form, "", "needs cid-profile"},
		"profile and CAR": {"?cid-profile=unixfs-v1-2025&format=car", form, "", "contradicts"},
		"profile and changes": {"?cid-profile=unixfs-v1-2025&format=car-changes", form, "",
			"contradicts"},
		"profile and leaves": {"?cid-profile=unixfs-v1-2025&raw-leaves=0", form, "", "contradicts"},
		"at the end, a CAR": {"?format=car&stream-channels=false", form, "--x--\r\n",
			"the upload has no file"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFake()
			resp, err := http.Post(serve(t, f, nil).URL+"/add"+c.query, c.contentType,
				strings.NewReader(c.body))
			if err != nil {
				t.Fatal(err)
			}
			defer resp.Body.Close()
			body, err := io.ReadAll(resp.Body)
			if err != nil || resp.StatusCode != http.StatusBadRequest ||
				!strings.Contains(string(body), c.says) {
				t.Errorf("%d %s, %v; want 400 and %q", resp.StatusCode, body, err, c.says)
			}
			if got := f.changes(); len(got) > 0 {
				t.Errorf("changes %q", got)
			}
		})
	}
}

// An upload whose client is gone before it starts must end, because it holds the pin lock.
func TestCancelledUploadEnds(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	form := multipart.NewReader(strings.NewReader("--x--\r\n"), "x")
	ended := make(chan error, 1)
	go func() { ended <- NewAdder(newFake()).Add(ctx, url.Values{}, false, form, nil) }()
	select {
	case err := <-ended:
		if !errors.Is(err, context.Canceled) {
			t.Errorf("got %v, want a cancelled upload", err)
		}
	case <-time.After(proxytest.Timeout):
		t.Error("the upload still runs")
	}
}
