package cli

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

// A wait that ends early reports its progress, and whether the user or the timeout has ended it.
func TestWaitEndsEarly(t *testing.T) {
	s := &Session{settings: settings{timeout: time.Second}}
	for _, c := range []struct {
		cause error
		want  string
		code  int
	}{
		{context.Canceled, "interrupted while waiting; the peers continue: 1 of 3", ExitInterrupted},
		{context.DeadlineExceeded, "timed out after 1s: 1 of 3", ExitFailed},
	} {
		if err := s.explain(WaitError(c.cause, "1 of 3")); err.Error() != c.want ||
			ExitCode(err) != c.code {
			t.Errorf("%v: %q with exit code %d", c.cause, err, ExitCode(err))
		}
	}
}

func TestFollow(t *testing.T) {
	broken := errors.New("broken")
	for name, c := range map[string]struct {
		lastLook int // 0: the job never ends
		want     error
		took     time.Duration
	}{
		"done at once":         {1, nil, 0},
		"pauses up to a limit": {6, nil, (50 + 100 + 200 + 250 + 250) * time.Millisecond},
		"failed":               {2, broken, firstPause},
		"timed out":            {0, context.DeadlineExceeded, time.Second},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			began, polls := time.Now(), 0
			err := Follow(ctx, FastPoll, func() (bool, error) {
				if polls++; polls != c.lastLook {
					return false, nil
				}
				return c.want == nil, c.want
			})
			if took := time.Since(began); !errors.Is(err, c.want) || took != c.took {
				t.Errorf("%s: %v after %s", name, err, took)
			}
		})
	}
}
