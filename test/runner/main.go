// Command runner runs a command whose tests print the events of `go test -json`. It shows their
// progress and their failures, and ends with one line of totals. The Makefile runs its checks
// through it.
package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"time"
)

// progressEvery is the interval between two lines that name the running tests.
const progressEvery = 20 * time.Second

func main() {
	if len(os.Args) < 2 {
		fmt.Fprintln(os.Stderr, "usage: runner COMMAND [ARGUMENT...]")
		os.Exit(2)
	}
	// Ctrl-C reaches the command too. The runner waits for it, and prints the totals.
	signal.Notify(make(chan os.Signal, 1), os.Interrupt)
	if !run(exec.Command(os.Args[1], os.Args[2:]...), os.Stdout) {
		os.Exit(1)
	}
}

// run reports whether the command and all its tests have passed.
func run(cmd *exec.Cmd, out io.Writer) bool {
	r := newReport(out)
	cmd.Stdout, cmd.Stderr = r, r
	cmd.WaitDelay = time.Second // a failed test may leave a process that holds the output open
	if err := cmd.Start(); err != nil {
		return r.finish(err, 0)
	}
	ended := make(chan error)
	go func() { ended <- cmd.Wait() }()
	tick := time.NewTicker(progressEvery)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			r.showProgress()
		case err := <-ended:
			if errors.Is(err, exec.ErrWaitDelay) {
				err = nil
			}
			return r.finish(err, cmd.ProcessState.UserTime()+cmd.ProcessState.SystemTime())
		}
	}
}
