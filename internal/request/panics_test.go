package request_test

import (
	"context"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/underlay/underlay/internal/request"
)

// A panic causes a 500, or interrupts a response that has begun. It is logged and counted once,
// with the stack of its cause, also in a goroutine of the request.
func TestPanics(t *testing.T) {
	var nothing *http.Request
	elsewhere := func(ctx context.Context, f func() error) error {
		done := make(chan error)
		go func() { done <- request.Run(ctx, f) }()
		return <-done
	}
	for name, c := range map[string]struct {
		handler http.HandlerFunc
		status  int // 0: the connection is broken
		counted int
	}{
		"none": {func(http.ResponseWriter, *http.Request) {}, 200, 0},
		"before the answer": {func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Cache-Control", "immutable")
			w.Header().Set("Content-Length", "1")
			_ = nothing.URL
		}, 500, 1},
		"in the answer": {func(w http.ResponseWriter, _ *http.Request) {
			_, _ = io.WriteString(w, "some") // the client sees it
			w.(http.Flusher).Flush()
			_ = nothing.URL
		}, 0, 1},
		"on purpose": {func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) }, 0, 0},
		"in a goroutine": {func(w http.ResponseWriter, r *http.Request) {
			if err := elsewhere(r.Context(), func() error { _ = nothing.URL; return nil }); err != nil {
				http.Error(w, err.Error(), http.StatusInternalServerError)
			}
		}, 500, 1},
		"in a goroutine, on purpose": {func(_ http.ResponseWriter, r *http.Request) {
			panic(elsewhere(r.Context(), func() error { panic(http.ErrAbortHandler) }))
		}, 0, 0},
	} {
		t.Run(name, func(t *testing.T) {
			log, out := logger(slog.LevelInfo)
			counted := 0
			server := httptest.NewServer(request.Handler(request.Options{Server: "api", Logger: log,
				Panicked: func() { counted++ }}, c.handler))
			status, answer := 0, ""
			resp, err := http.Get(server.URL)
			if err == nil {
				var body []byte
				if body, err = io.ReadAll(resp.Body); err == nil {
					status, answer = resp.StatusCode, string(body)
				}
				_ = resp.Body.Close()
			}
			server.Close()
			if status != c.status || status == 500 && (resp.Header.Get("Cache-Control") != "" ||
				!strings.Contains(answer, "internal error")) {
				t.Errorf("status %d, %q, %v, %v; want %d", status, answer, resp, err, c.status)
			}
			if counted != c.counted || strings.Count(out.String(), "panics_test.go") < c.counted ||
				strings.Count(out.String(), "level=ERROR") != c.counted {
				t.Errorf("counted %d times, want %d; logged:\n%s", counted, c.counted, out)
			}
		})
	}
}
