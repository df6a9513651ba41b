package pinservice

import (
	"context"
	"io"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/underlay/underlay/test/fuzztest"
	"github.com/underlay/underlay/test/testkit"
)

func TestAllowedTypes(t *testing.T) {
	const svg, page = `<svg xmlns="http://www.w3.org/2000/svg"></svg>`, "<html><body>"
	for _, c := range []struct {
		content, pattern string
		allowed          bool
	}{
		{png, "image/png", true}, {png, "image/jpeg", false}, {png, "application/octet-stream", false},
		{svg, "image/svg+xml", true}, {svg, "text/plain", false},
		{page, "text/html", true}, {page, "text/*", false}, {page, "text/plain", false},
		{`{"a":1}`, "text/plain", true}, {"words", "text/*", true}, {"", "image/*", false},
	} {
		testkit.Must(t, checkTypes([]string{c.pattern}))
		if _, err := detectType([]byte(c.content), []string{c.pattern}); (err == nil) != c.allowed {
			t.Errorf("%q as %s: %v", c.content, c.pattern, err)
		}
	}
}

// A stall also cancels the request, but it is the client's fault.
func TestStalledForm(t *testing.T) {
	start := strings.NewReader(formOf(strings.Repeat("a", 10_000))[:9000])
	stall := iotest.ErrReader(os.ErrDeadlineExceeded)
	r := httptest.NewRequest("POST", "/", io.MultiReader(start, stall))
	r.Header.Set("Content-Type", formType)
	file, err := openFormFile(r, func(uint64) error { return context.Canceled })
	testkit.Must(t, err)
	_, _ = io.Copy(io.Discard, file.part) // up to the stall
	if _, err := file.Read(make([]byte, 1)); !strings.Contains(err.Error(), "paused for too long") {
		t.Errorf("got %v", err)
	}
}

// FuzzForm checks that a form is refused with 400, or has a file that is a part of the body.
func FuzzForm(f *testing.F) {
	fuzztest.Add(f, formOf("content"))
	f.Fuzz(func(t *testing.T, body string) {
		r := httptest.NewRequest("POST", "/", strings.NewReader(body))
		r.Header.Set("Content-Type", formType)
		var content []byte
		file, err := openFormFile(r, func(uint64) error { return nil })
		if err == nil {
			content, err = io.ReadAll(file)
		}
		if err != nil && err != errNotOneFile || !strings.Contains(body, string(content)) {
			t.Errorf("got %q, %v", content, err)
		}
	})
}
