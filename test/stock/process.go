package stock

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"
	"time"
)

// stopLimit is the time for a process to end after SIGTERM.
const stopLimit = 30 * time.Second

// Process is a running program.
type Process struct {
	cmd   *exec.Cmd
	log   string
	ended chan struct{} // closed when the process has ended
}

// Start starts a program and appends its output to the file log.
func Start(t testing.TB, log string, env []string, program string, args ...string) *Process {
	t.Helper()
	file, err := os.OpenFile(log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close() // the child has its own
	p := &Process{cmd: exec.Command(program, args...), log: log, ended: make(chan struct{})}
	p.cmd.Env = append(os.Environ(), env...)
	p.cmd.Stdout, p.cmd.Stderr = file, file
	p.cmd.SysProcAttr = childAttributes()
	if err := p.cmd.Start(); err != nil {
		t.Fatalf("start %s: %v", program, err)
	}
	go func() {
		defer close(p.ended)
		_ = p.cmd.Wait() // the log has the reason
	}()
	return p
}

// PID returns the process ID.
func (p *Process) PID() int { return p.cmd.Process.Pid }

// Stop sends SIGTERM to the process, and kills it after stopLimit.
func (p *Process) Stop() {
	_ = p.cmd.Process.Signal(syscall.SIGTERM) // fails if the process has ended
	select {
	case <-p.ended:
	case <-time.After(stopLimit):
		p.Kill()
	}
}

// StopAfter stops the process after the test, and shows the end of its log if the test has failed.
func (p *Process) StopAfter(t testing.TB) {
	t.Cleanup(func() {
		p.Stop()
		p.showFailure(t)
	})
}

func (p *Process) showFailure(t testing.TB) {
	if t.Failed() {
		t.Logf("end of %s:\n%s", p.log, p.logEnd())
	}
}

// Kill kills the process and waits for its end.
func (p *Process) Kill() {
	_ = p.cmd.Process.Kill() // fails if the process has ended
	<-p.ended
}

// Check returns an error with the end of the log if the process has ended.
func (p *Process) Check() error {
	select {
	case <-p.ended:
		return fmt.Errorf("%s ended: %s", filepath.Base(p.cmd.Path), p.logEnd())
	default:
		return nil
	}
}

// logEnd returns the last part of the log.
func (p *Process) logEnd() []byte {
	out, _ := os.ReadFile(p.log) // an incomplete log is better than none
	return out[max(0, len(out)-3000):]
}
