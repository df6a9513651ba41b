package main

import (
	"context"
	"io"
	"strings"
	"testing"

	"github.com/underlay/underlay/cli"
)

// With a misspelled variable, a private cluster would join the public network.
func TestMisspelledVariableStopsCommands(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel() // a command that does not refuse must start nothing, as with the invalid file
	for _, name := range []string{"daemon", "dev", "config", "init", "join"} {
		var stderr strings.Builder
		env := environment{environ: []string{"UNDERLAY_PUBLIC_NETWROK=false"},
			lookup: func(string) (string, bool) { return "", false },
			stdin:  strings.NewReader(""), stdout: io.Discard, stderr: &stderr, program: "underlay"}
		code := run(ctx, []string{name, "--config", t.TempDir()}, env)
		if code != cli.ExitUsage || !strings.Contains(stderr.String(), "to UNDERLAY_PUBLIC_NETWORK") {
			t.Errorf("%s: exit code %d, %q", name, code, &stderr)
		}
	}
}
