package jobs

import (
	"context"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/underlay/underlay/internal/loops"
)

// slowAttempt takes an hour to run, and another to record its end.
type slowAttempt struct{ dir string }

func (a slowAttempt) ProblemsFile() string               { return filepath.Join(a.dir, "problems") }
func (slowAttempt) Run(context.Context, *Problems) error { time.Sleep(time.Hour); return nil }
func (slowAttempt) Save(context.Context) error           { return nil }
func (slowAttempt) End(context.Context, error) error     { time.Sleep(time.Hour); return nil }

func TestALongJobIsNoHangButASlowEndIs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var set loops.Set
		ctx, loop := loops.Start(loops.WithSet(t.Context(), &set), "test", loops.Quick)
		loop.Begin()
		done := make(chan error)
		go func() { done <- supervise(ctx, slowAttempt{t.TempDir()}) }()
		for _, want := range []bool{false, true} {
			if time.Sleep(50 * time.Minute); set.States()["test"].Hangs != want {
				t.Errorf("got %+v, want a hang: %t", set.States(), want)
			}
		}
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
}
