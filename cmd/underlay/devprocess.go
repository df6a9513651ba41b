package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/underlay/underlay/config"
)

// devProcess is a child process that runs a peer.
type devProcess struct {
	devPeer
	cmd    *exec.Cmd
	ended  chan struct{} // closed when the process has ended
	killed bool          // it did not stop in time; valid after the end
}

// startDevProcess starts a peer, without the environment variables that would override its settings
// file. When ctx ends the peer is asked to stop, and it is killed after the timeout.
func startDevProcess(ctx context.Context, exe string, place devPeer,
	timeout time.Duration) (*devProcess, error) {
	log, err := os.OpenFile(place.logFile(), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return nil, fmt.Errorf("open log of %s: %w", place.Name, err)
	}
	defer log.Close() // the child has its own descriptor
	p := &devProcess{devPeer: place, ended: make(chan struct{})}
	p.cmd = exec.CommandContext(ctx, exe, "daemon", "--config", place.configFile())
	var deadline time.Time // zero until the peer is asked to stop
	p.cmd.Cancel = func() error {
		deadline = time.Now().Add(timeout)
		return p.cmd.Process.Signal(syscall.SIGTERM)
	}
	p.cmd.WaitDelay = timeout
	p.cmd.Env = slices.DeleteFunc(os.Environ(), func(variable string) bool {
		return slices.ContainsFunc(config.Settings(),
			func(s config.Setting) bool { return strings.HasPrefix(variable, s.Env+"=") })
	})
	p.cmd.Stdout, p.cmd.Stderr = log, log
	p.cmd.SysProcAttr = childAttributes()
	if err := p.cmd.Start(); err != nil {
		return nil, fmt.Errorf("start %s: %w", place.Name, err)
	}
	p.PID = p.cmd.Process.Pid
	go func() {
		defer close(p.ended)
		_ = p.cmd.Wait() // ProcessState has the result
		status := p.cmd.ProcessState.Sys().(syscall.WaitStatus)
		p.killed = status.Signal() == syscall.SIGKILL && !deadline.IsZero() &&
			!time.Now().Before(deadline)
	}()
	return p, nil
}

// awaitReady polls the peer's health until it is in the cluster. An error has the last reason.
func (p *devProcess) awaitReady(ctx context.Context) error {
	// The peer is a child on loopback, so its certificate proves nothing.
	client := &http.Client{
		Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}
	defer client.CloseIdleConnections()
	for {
		health := checkHealth(ctx, client, p.REST)
		if health == nil {
			return nil
		}
		select {
		case <-p.ended:
			return fmt.Errorf("the process has ended: %s", p.cmd.ProcessState)
		case <-ctx.Done():
			return fmt.Errorf("%w: %w", context.Cause(ctx), health)
		case <-time.After(50 * time.Millisecond):
		}
	}
}

func checkHealth(ctx context.Context, client *http.Client, rest string) error {
	status, err := statusOf(ctx, client, rest+"/health")
	if err == nil && status != http.StatusNoContent {
		err = fmt.Errorf("health is %d %s", status, http.StatusText(status))
	}
	return err
}

// lastLog returns the last lines of the peer's log.
func (p *devProcess) lastLog() string {
	const lines = 5
	raw, err := os.ReadFile(p.logFile())
	if err != nil {
		return err.Error()
	}
	all := bytes.Split(bytes.TrimSpace(raw), []byte("\n"))
	return string(bytes.Join(all[max(0, len(all)-lines):], []byte("\n")))
}
