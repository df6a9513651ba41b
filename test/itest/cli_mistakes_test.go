package itest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// A mistyped subcommand of "backup" writes no file.
func testMistypedSubcommand(t *testing.T, c *Cluster) {
	u := c.shell()
	for _, word := range []string{"list", "chekc"} {
		u.expect(2, "./"+word, "backup", word)
		if _, err := os.Stat(filepath.Join(u.dir, word)); err == nil {
			t.Errorf("backup %s has written a file", word)
		}
	}
	u.must("backup", "--state-only", "./list")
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
