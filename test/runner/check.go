package main

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
)

// progressEvery is the interval between two lines that name the running tests.
const progressEvery = 20 * time.Second

// check runs lanes.
type check struct {
	width   int // how many lanes run side by side
	command func(lane string) *exec.Cmd
	report  *report
}

// run reports whether all lanes and all their tests have passed. It starts no lane after ctx ends.
func (c check) run(ctx context.Context, stages []string) bool {
	ended := make(chan error)
	go func() { ended <- c.runStages(ctx, stages) }()
	tick := time.NewTicker(progressEvery)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			c.report.showProgress()
		case err := <-ended:
			return c.report.finish(err)
		}
	}
}

// runStages returns the first failure. Only a failure of the first stage stops the later ones.
func (c check) runStages(ctx context.Context, stages []string) (first error) {
	started := make(map[string]bool) // a lane that is named twice runs once
	for i, stage := range stages {
		var lanes errgroup.Group
		lanes.SetLimit(c.width)
		for lane := range strings.FieldsSeq(stage) {
			if !started[lane] {
				started[lane] = true
				lanes.Go(func() error { return c.runLane(ctx, lane) })
			}
		}
		if err := lanes.Wait(); first == nil {
			first = err
		}
		if i == 0 && first != nil {
			break
		}
	}
	return first
}

func (c check) runLane(ctx context.Context, name string) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	output := &lineWriter{line: func(line string) { c.report.addLine(name, line) }}
	cmd := c.command(name)
	cmd.Stdout, cmd.Stderr = output, output
	cmd.WaitDelay = time.Second // a failed test may leave a process that holds the output open
	began := time.Now()
	err := cmd.Run()
	output.flush()
	if state := cmd.ProcessState; state != nil {
		c.report.endLane(name, cost{time.Since(began), state.UserTime() + state.SystemTime()})
	}
	if err != nil && !errors.Is(err, exec.ErrWaitDelay) {
		return fmt.Errorf("%s: %w", name, err)
	}
	return nil
}

// lineWriter passes whole lines on, so that the outputs of two lanes do not mix within a line.
type lineWriter struct {
	line    func(string)
	partial string // the start of the next line
}

func (w *lineWriter) Write(p []byte) (int, error) {
	w.partial += string(p)
	for {
		line, rest, complete := strings.Cut(w.partial, "\n")
		if !complete {
			return len(p), nil
		}
		w.partial = rest
		w.line(line)
	}
}

// flush passes on a last line that has no line break.
func (w *lineWriter) flush() {
	if w.partial != "" {
		w.line(w.partial)
	}
}
