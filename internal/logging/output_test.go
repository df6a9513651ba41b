package logging

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// stalledWriter accepts nothing until resumed is closed.
type stalledWriter struct {
	resumed chan struct{}
	text    strings.Builder
}

func (w *stalledWriter) Write(b []byte) (int, error) {
	<-w.resumed
	return w.text.Write(b)
}

func TestBlockedOutputDropsTheOldestLines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const lines = 3000
		to := &stalledWriter{resumed: make(chan struct{})}
		output := NewOutput(to)
		stream := New(Options{Writer: output})
		log, began := stream.Logger(Main), time.Now()
		for range lines {
			log.Error("filler", "text", strings.Repeat("x", 1000))
		}
		log.Error("last words")
		if waited := time.Since(began); waited > writeTimeout || output.Flush(ExitTimeout) {
			t.Errorf("logging has waited for %s, or a blocked output counts as flushed", waited)
		}
		close(to.resumed)
		Flush(log)
		text, dropped := to.text.String(), int(stream.Dropped())
		if written := strings.Count(text, "filler"); dropped == 0 || written+dropped != lines {
			t.Errorf("of %d lines, %d are written and %d dropped", lines, written, dropped)
		}
		log.Error("at once")
		for _, want := range []string{"last words", fmt.Sprint("lines=", dropped), "at once"} {
			if !strings.Contains(to.text.String(), want) {
				t.Errorf("the output lacks %q", want)
			}
		}
	})
}
