package itest

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/underlay/underlay/test/testkit"
)

// expect runs a command, and checks its exit code and a part of its output.
func (cl *commandLine) expect(code int, want string, args ...string) {
	cl.t.Helper()
	if out := cl.run("", args...); out.code != code || !strings.Contains(out.stdout+out.stderr, want) {
		cl.t.Errorf("underlay %v: %+v, want exit code %d and %q", args, out, code, want)
	}
}

// sparesOtherFiles checks that downloads replace only their own kind. "pins" is a backup.
func (cl *commandLine) sparesOtherFiles() {
	const content = "\xff\x00 precious"
	file := filepath.Join(cl.dir, "precious")
	if err := errors.Join(os.WriteFile(file, []byte(content), 0o600),
		os.WriteFile(filepath.Join(cl.dir, "blank"), nil, 0o600),
		syscall.Mkfifo(filepath.Join(cl.dir, "pipe"), 0o600)); err != nil {
		cl.t.Fatal(err)
	}
	cl.expect(2, "is not a backup", "backup", "--state-only", "precious")
	cl.expect(2, "is not a backup", "backup", "--state-only", "pipe")
	cl.expect(2, "is not a report", "diag", "precious")
	cl.expect(1, "is not a backup", "restore", "precious")
	cl.expect(1, "open nodir: no such file", "backup", "--state-only", "nodir/")
	cl.expect(0, "saved", "backup", "--state-only", "pins")
	cl.expect(0, "saved", "backup", "--state-only", "blank")
	cl.expect(0, "saved", "backup", "--state-only", "pins.zst")
	cl.expect(0, "saved", "backup", "--state-only", "pins.zst")
	if got, err := os.ReadFile(file); err != nil || string(got) != content {
		cl.t.Errorf("the file has %q, %v", got, err)
	}
}

// seesRepair damages a block of a running peer. verify and status report its repair.
func (cl *commandLine) seesRepair(c *Cluster, p *Peer) {
	content := testkit.Noise(77, 5000)
	cid := c.add(p, content, "cid-version=1")
	Eventually(cl.t, time.Minute, func() error { return p.PinnedOn(cid, 3) })
	c.rot(p, content)
	cl.expect(0, "1, 1 repaired", "verify", "--repair", p.Name)
	Eventually(cl.t, time.Minute, func() error {
		return contains(cl.must("status"), "has repaired 1 damaged block")
	})
}

// rotatesSecret changes the secret, and brings it into the settings of running peers and of the
// stopped one. Commands warn until then, and keep seeing one cluster.
func (cl *commandLine) rotatesSecret(t *testing.T, c *Cluster, stopped *Peer) {
	const warning = "The secret in use differs from the settings of peer1, peer2"
	var secret string
	Eventually(cl.t, time.Minute, func() error {
		out := cl.run("", "secret", "rotate", "--quiet")
		if secret = strings.TrimSpace(out.stdout); out.code != 0 {
			return errors.New(out.stderr)
		}
		return nil
	})
	Eventually(cl.t, time.Minute, func() error { return contains(cl.must("status"), warning) })
	cl.expect(0, warning, "backup", "--state-only", "pins")
	change := func(settings map[string]any) { set(settings, "cluster", "secret", secret) }
	changeSettings(t, stopped, change)
	for _, p := range c.Peers {
		if p != stopped {
			reload(t, p, "reloaded", change)
		}
	}
	cl.expect(0, "may join", "peers", "add", stopped.ID)
	c.RestartReady(stopped)
	Eventually(cl.t, time.Minute, func() error {
		if out := cl.run("", "backup", "--state-only", "pins"); out.code != 0 ||
			strings.Contains(out.stderr, "warning") {
			return fmt.Errorf("backup: %+v", out)
		}
		return nil
	})
}

// findsNewToken gives an admin token to the peer that commands use, and takes it away again.
func (cl *commandLine) findsNewToken(t *testing.T, p *Peer) {
	token := filepath.Join(p.dir, "token")
	testkit.WriteFile(t, token, adminToken)
	for _, file := range []string{token, ""} {
		reload(t, p, "changed=[api.admin_token_file]",
			func(settings map[string]any) { set(settings, "api", "admin_token_file", file) })
		cl.expect(0, p.Name, "status")
		Eventually(t, time.Minute, func() error {
			out := strings.Join(strings.Fields(cl.must("status")), " ")
			if strings.Contains(out, "api.admin_token differs: one value on "+p.Name+";") != (file != "") {
				return fmt.Errorf("with the token file %q, the status is: %s", file, out)
			}
			return nil
		})
	}
}
