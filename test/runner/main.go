// Command runner runs the lanes of a check. A lane is a target of make whose tests print the events
// of `go test -json`. The runner shows the progress and the failures. It ends with the slowest
// tests, the time of each lane, and one line of totals.
package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"strings"
)

const usage = `usage: runner [-width N] COMMAND STAGE...

Each STAGE is a list of lanes, with spaces between them. The runner runs COMMAND with the name of
each lane as its last argument. The stages run in turn. The first has the builds, so no other runs
if it fails.
`

func main() {
	width := flag.Int("width", 2, "how many lanes of a stage run side by side")
	flag.Usage = func() { fmt.Fprint(os.Stderr, usage) }
	if flag.Parse(); flag.NArg() < 2 {
		flag.Usage()
		os.Exit(2)
	}
	// Ctrl-C reaches the lanes too. The runner waits for them, and prints the totals.
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	words := strings.Fields(flag.Arg(0))
	c := check{width: *width, report: newReport(os.Stdout), command: func(lane string) *exec.Cmd {
		cmd := exec.Command(words[0], words[1:]...)
		cmd.Args = append(cmd.Args, lane)
		return cmd
	}}
	if !c.run(ctx, flag.Args()[1:]) {
		os.Exit(1)
	}
}
