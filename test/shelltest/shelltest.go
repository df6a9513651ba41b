// Package shelltest runs the commands of an operator, for test/kubetest and test/dockertest.
package shelltest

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

// Timeout bounds each command and each wait, unless a shell has another limit.
const Timeout = 6 * time.Minute

// Shell runs scripts with bash, which stops at the first failed command.
type Shell struct {
	T *testing.T
	// Dir is the working directory of the scripts.
	Dir string
	// Limit bounds each command and each wait.
	Limit time.Duration
	home  string
}

// New returns a shell in a directory, with an empty home directory.
func New(t *testing.T, dir string) Shell { return Shell{t, dir, Timeout, t.TempDir()} }

func (s Shell) command(ctx context.Context, script string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "bash", "-eo", "pipefail", "-c", script)
	cmd.Dir = s.Dir
	cmd.Env = append(os.Environ(), "HOME="+s.home)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	return cmd
}

// Try returns a script's standard output. Its error has all output. It also works during a cleanup.
func (s Shell) Try(script string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), s.Limit)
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

// Run returns the standard output of a script that must succeed.
func (s Shell) Run(script string) string {
	s.T.Helper()
	out, err := s.Try(script)
	if err != nil {
		s.T.Fatal(err)
	}
	return out
}

// Prints checks the whole output of a script.
func (s Shell) Prints(script, want string) {
	s.T.Helper()
	if got := s.Run(script); got != want {
		s.T.Fatalf("%s: got %q, want %q", script, got, want)
	}
}

// Fails checks that a script fails with a message.
func (s Shell) Fails(script, message string) {
	s.T.Helper()
	if _, err := s.Try(script); err == nil || !strings.Contains(err.Error(), message) {
		s.T.Fatalf("%s: got the error %v, want %q", script, err, message)
	}
}

// Await repeats a script until its output contains a text.
func (s Shell) Await(script, text string) {
	s.T.Helper()
	itest.Eventually(s.T, s.Limit, func() error {
		out, err := s.Try(script)
		if err == nil && !strings.Contains(out, text) {
			return fmt.Errorf("%s: got %q, want %q", script, out, text)
		}
		return err
	})
}

// Background runs a script until the caller calls stop.
func (s Shell) Background(script string) (stop func()) {
	s.T.Helper()
	ctx, cancel := context.WithCancel(s.T.Context())
	cmd := s.command(ctx, script)
	if err := cmd.Start(); err != nil {
		s.T.Fatal(err)
	}
	return func() {
		cancel()
		_ = cmd.Wait() // it was killed
	}
}
