package itest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/underlay/underlay/test/testkit"
)

// With api.require_token a peer needs a credential on loopback too. The command line of its own
// user finds one.
func TestClosedLoopback(t *testing.T) {
	t.Parallel()
	c := Start(t, "--peers", "1", "--config", settingsFile(t, "api: {require_token: true}\n"))
	p := c.Peers[0]
	expectAccess(t, c.Peers, "", false)
	user := c.shell()
	user.must("status")
	user.must("pin", "ls")
	file := filepath.Join(p.dir, "data", "admin-token")
	token := testkit.ReadFile(t, file)
	if info, err := os.Stat(file); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the file of the token has mode %s, %v, want 0600", info.Mode(), err)
	}
	other := c.shell()
	other.env = append(other.env, "XDG_RUNTIME_DIR="+t.TempDir(), "HOME="+t.TempDir())
	if out := other.run("", "--api", p.API, "pin", "ls"); out.code != 5 {
		t.Errorf("pin ls of another user: %+v, want code 5", out)
	}
	c.As(strings.TrimSpace(string(token)))
	c.Stop(p)
	c.RestartReady(p)
	user.must("pin", "ls")
}
