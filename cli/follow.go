package cli

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/underlay/underlay/internal/syncs"
)

// Pace is the longest pause between two polls of a job's progress.
type Pace time.Duration

const (
	// Often is the pace for cheap requests.
	Often = Pace(250 * time.Millisecond)
	// Seldom is the pace for requests that are costly, or whose answer changes rarely.
	Seldom = Pace(2 * time.Second)
)

// firstPause is the pause after the first poll of a job. It is short, so that a command soon
// notices the end of a quick job.
const firstPause = 50 * time.Millisecond

// Follow waits for a job that the cluster runs. It calls the callback look until the callback
// returns done or an error. The pauses between calls grow, up to pace. If ctx ends during a pause,
// Follow returns ctx's error, and the job continues.
func Follow(ctx context.Context, pace Pace, look func() (done bool, err error)) error {
	for looks := 0; ; looks++ {
		if done, err := look(); done || err != nil {
			return err
		}
		if !syncs.Sleep(ctx, syncs.Backoff(firstPause, time.Duration(pace), looks)) {
			return ctx.Err()
		}
	}
}

// GaveUp returns the error for a wait that was interrupted or timed out. The message contains the
// given progress text, but not the text of the cause.
func GaveUp(cause error, progress string) error {
	if errors.Is(cause, context.Canceled) {
		return Interruption("interrupted while waiting; the peers continue: " + progress)
	}
	return fmt.Errorf("%s%.0w", progress, cause)
}
