// Command underlay runs an IPFS cluster peer, and is the command line of the cluster.
//
// Start reading at run.go for the commands, process.go and serve.go for the life of a peer, and
// dev.go for the local cluster.
package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"syscall"

	"github.com/underlay/underlay/cmd/underlay/cli"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	context.AfterFunc(ctx, stop) // a second signal ends the process at once
	os.Exit(run(ctx, os.Args[1:], environment{
		lookup:  os.LookupEnv,
		environ: os.Environ(),
		stdin:   os.Stdin,
		stdout:  os.Stdout,
		stderr:  os.Stderr,
		program: cli.Program(),
		fatal:   endAtOnce,
	}))
}

// endAtOnce exits without a clean stop, for example after a failed sync of the log. Any further
// response of the peer could be wrong.
func endAtOnce(err error) {
	fmt.Fprintln(os.Stderr, "underlay: fatal error, exiting at once:", err)
	os.Exit(3)
}
