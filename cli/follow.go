package cli

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/underlay/underlay/internal/syncs"
)

// PollInterval is the longest pause between two polls of a job's progress.
type PollInterval time.Duration

const (
	// FastPoll is the interval for cheap requests.
	FastPoll = PollInterval(250 * time.Millisecond)
	// SlowPoll is the interval for requests that are costly, or whose result changes rarely.
	SlowPoll = PollInterval(2 * time.Second)
)

// firstPause is the pause after the first poll of a job. It is short, so that a command soon
// notices the end of a quick job.
const firstPause = 50 * time.Millisecond

// Follow waits for a job that the cluster runs. It calls poll until poll
// returns done or an error. The pauses between calls grow, up to interval. If ctx ends during a
// pause, Follow returns ctx's error, and the job continues.
func Follow(ctx context.Context, interval PollInterval, poll func() (done bool, err error)) error {
	for polls := 0; ; polls++ {
		if done, err := poll(); done || err != nil {
			return err
		}
		if !syncs.Sleep(ctx, syncs.Backoff(firstPause, time.Duration(interval), polls)) {
			return ctx.Err()
		}
	}
}

// WaitError returns the error for a wait that was interrupted or timed out. The message contains
// the given progress text, but not the text of the cause.
func WaitError(cause error, progress string) error {
	if errors.Is(cause, context.Canceled) {
		return Interruption("interrupted while waiting; the peers continue: " + progress)
	}
	return fmt.Errorf("%s%.0w", progress, cause)
}
