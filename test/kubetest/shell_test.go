package kubetest

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/underlay/underlay/test/itest"
)

// waitTimeout bounds each command and each wait.
const waitTimeout = 6 * time.Minute

// shell runs an operator's commands in the root of the repository.
type shell struct {
	t    *testing.T
	home string
}

// newShell skips the test outside cluster.sh, where kubectl might reach somebody's real cluster.
func newShell(t *testing.T) shell {
	t.Helper()
	if os.Getenv("KUBETEST_ADDRESS") == "" {
		t.Skip("this test needs its own Kubernetes: run make test-kubernetes")
	}
	return shell{t, t.TempDir()}
}

func (s shell) command(ctx context.Context, script string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "bash", "-eo", "pipefail", "-c", script)
	cmd.Dir = "../.."
	cmd.Env = append(os.Environ(), "HOME="+s.home)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	return cmd
}

// try returns a script's standard output. Its error has all output. It also works during a cleanup.
func (s shell) try(script string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), waitTimeout)
	defer cancel()
	cmd := s.command(ctx, script)
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w\n%s%s", script, err, out, &stderr)
	}
	return strings.TrimSpace(string(out)), nil
}

// run returns the standard output of a script that must succeed.
func (s shell) run(script string) string {
	s.t.Helper()
	out, err := s.try(script)
	if err != nil {
		s.t.Fatal(err)
	}
	return out
}

// prints checks the whole output of a script.
func (s shell) prints(script, want string) {
	s.t.Helper()
	if got := s.run(script); got != want {
		s.t.Fatalf("%s: got %q, want %q", script, got, want)
	}
}

// fails checks that a script fails with a message.
func (s shell) fails(script, message string) {
	s.t.Helper()
	if _, err := s.try(script); err == nil || !strings.Contains(err.Error(), message) {
		s.t.Fatalf("%s: got the error %v, want %q", script, err, message)
	}
}

// await repeats a script until its output contains a text.
func (s shell) await(script, text string) {
	s.t.Helper()
	itest.Eventually(s.t, waitTimeout, func() error {
		out, err := s.try(script)
		if err == nil && !strings.Contains(out, text) {
			return fmt.Errorf("%s: got %q, want %q", script, out, text)
		}
		return err
	})
}

// background runs a script until the caller calls stop.
func (s shell) background(script string) (stop func()) {
	s.t.Helper()
	ctx, cancel := context.WithCancel(s.t.Context())
	cmd := s.command(ctx, script)
	if err := cmd.Start(); err != nil {
		s.t.Fatal(err)
	}
	return func() {
		cancel()
		_ = cmd.Wait() // it was killed
	}
}
