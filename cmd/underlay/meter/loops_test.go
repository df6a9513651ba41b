package meter

import (
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/underlay/underlay/internal/loops"
)

func TestAScrapeShowsAHungLoop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := New("test")
		ctx := loops.WithSet(t.Context(), &m.Loops)
		_, hung := loops.Start(ctx, "hung", loops.Quick)
		_, waiting := loops.Start(ctx, "waiting", loops.Quick)
		hung.Begin()
		hung.Fail(errors.New("not now"))
		hung.Tick(ctx, time.Second)
		waiting.Begin()
		waiting.End()
		time.Sleep(time.Hour)
		w := httptest.NewRecorder()
		m.Handler(slog.New(slog.DiscardHandler)).ServeHTTP(w,
			httptest.NewRequest(http.MethodGet, "http://localhost/metrics", nil))
		for _, want := range []string{`stuck{loop="hung"} 1`, `stuck{loop="waiting"} 0`,
			`failures_total{loop="hung"} 1`, `last_success_timestamp_seconds{loop="hung"} 0`,
			`last_success_timestamp_seconds{loop="waiting"} 9.46684801e+08`} {
			if !strings.Contains(w.Body.String(), "underlay_loop_"+want+"\n") {
				t.Errorf("the scrape lacks %s", want)
			}
		}
	})
}
