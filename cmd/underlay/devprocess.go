package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"syscall"
	"time"
)

// start starts the peer. When ctx ends the peer is asked to stop, and it is killed after the
// timeout. When it exits, it is sent to ended, which must have capacity.
func (p *devPeer) start(ctx context.Context, exe string, env []string, timeout time.Duration,
	ended chan<- *devPeer) error {
	log, err := os.OpenFile(p.logFile(), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return fmt.Errorf("open log of %s: %w", p.Name, err)
	}
	defer log.Close() // the child has its own descriptor
	p.cmd = exec.CommandContext(ctx, exe, "daemon", "--config", p.configFile())
	var deadline time.Time // zero until the peer is asked to stop
	p.cmd.Cancel = func() error {
		deadline = time.Now().Add(timeout)
		return p.cmd.Process.Signal(syscall.SIGTERM)
	}
	p.cmd.WaitDelay = timeout
	p.cmd.Env = env
	p.cmd.Stdout, p.cmd.Stderr = log, log
	p.cmd.SysProcAttr = childAttributes()
	if err := p.cmd.Start(); err != nil {
		return fmt.Errorf("start %s: %w", p.Name, err)
	}
	p.PID = p.cmd.Process.Pid
	p.ended = make(chan struct{})
	go func() {
		defer close(p.ended)
		_ = p.cmd.Wait() // ProcessState has the result
		status := p.cmd.ProcessState.Sys().(syscall.WaitStatus)
		p.killed = status.Signal() == syscall.SIGKILL && !deadline.IsZero() &&
			!time.Now().Before(deadline)
		ended <- p
	}()
	return nil
}

// awaitReady polls the peer's health until it has joined. An error includes the last failure.
func (p *devPeer) awaitReady(ctx context.Context) error {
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
func (p *devPeer) lastLog() string {
	const lines = 5
	raw, err := os.ReadFile(p.logFile())
	if err != nil {
		return err.Error()
	}
	all := bytes.Split(bytes.TrimSpace(raw), []byte("\n"))
	return string(bytes.Join(all[max(0, len(all)-lines):], []byte("\n")))
}
