package itest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// "backup list" writes a file only in a script.
func testMistypedSubcommand(t *testing.T, c *Cluster) {
	u := c.shell()
	file := filepath.Join(u.dir, "list")
	shown, err := u.atATerminal("xterm", "", "backup list")
	if _, absent := os.Stat(file); err == nil || absent == nil || !strings.Contains(shown, "./list") {
		t.Errorf("at a terminal: %q, %v; the file: %v", shown, err, absent)
	}
	if shown, err := u.atATerminal("xterm", "", "backup store"); err != nil {
		t.Errorf("a name that resembles a subcommand: %q, %v", shown, err)
	}
	out := u.run("", "backup", "list")
	if _, err := os.Stat(file); err != nil || out.code != 0 || !strings.Contains(out.stderr, "./list") {
		t.Errorf("in a script: %+v; the file: %v", out, err)
	}
}

// A command names the wrong listener in one line.
func testWrongAPI(t *testing.T, c *Cluster) {
	u, p := c.shell(), c.Peers[0]
	for _, row := range []struct {
		address, want string
		code          int
	}{
		{p.Gateway, "a gateway", 3},
		{p.S3, "an S3 endpoint", 3},
		{p.PSA, "a pinning service", 3},
		{p.API + "/ui", "the console", 3},
		{strings.Replace(p.API, "http:", "https:", 1), "with http://", 4},
	} {
		out := u.run("", "--api", row.address, "status")
		if out.code != row.code || strings.Count(out.stderr, "\n") != 1 ||
			!strings.Contains(out.stderr, row.want) {
			t.Errorf("%+v: got %+v", row, out)
		}
	}
}
