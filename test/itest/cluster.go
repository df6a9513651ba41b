package itest

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/underlay/underlay/test/attribute"
	"github.com/underlay/underlay/test/testkit"
)

// Cluster is a cluster of real processes.
type Cluster struct {
	Dir   string
	Peers []*Peer
	// Endpoint is the address of `underlay dev` for all peers. It is used like a peer.
	Endpoint *Peer
	// Startup is the time from the start of `underlay dev` until all peers were ready.
	Startup time.Duration

	t      testing.TB
	dev    *exec.Cmd       // `underlay dev`; nil if the test starts every peer itself
	ended  chan struct{}   // closed when `underlay dev` has ended
	acked  map[string]bool // CIDs of acknowledged pins
	closed bool
}

// Peer is one peer of a cluster. Its URLs have the form http://host:port.
type Peer struct {
	Name    string `json:"name"`
	ID      string `json:"id"`
	PID     int    `json:"pid"`
	Gateway string `json:"gateway"`
	API     string `json:"api"`
	REST    string `json:"rest"`
	PSA     string `json:"psa"`
	S3      string `json:"s3"`

	dir     string
	program string   // runs from the next start on; empty: the binary under test
	env     []string // added to the environment at the next start
	flags   []string // added to the command line at the next start
	http    *http.Client
	running bool
	paused  bool
	cmd     *exec.Cmd // the process, if the test has started it; nil if `underlay dev` has
	// dial connects to a peer in another network namespace. It is nil for all others.
	dial func(ctx context.Context, network, address string) (net.Conn, error)
}

// Start runs `underlay dev` with further arguments until the test ends, and returns when all peers
// are ready.
func Start(t testing.TB, args ...string) *Cluster {
	t.Helper()
	return startWithEnv(t, nil, args...)
}

// startWithEnv is Start with further environment variables, in the form name=value. They apply to
// the first start of the peers only.
func startWithEnv(t testing.TB, env []string, args ...string) *Cluster {
	t.Helper()
	return startProgram(t, Underlay(t), env, args...)
}

// startProgram is startWithEnv with the given program.
func startProgram(t testing.TB, program string, env []string, args ...string) *Cluster {
	t.Helper()
	c := &Cluster{t: t, Dir: t.TempDir(), acked: make(map[string]bool), ended: make(chan struct{})}
	if i := slices.Index(args, "--dir"); i >= 0 {
		c.Dir = args[i+1]
	}
	args = append([]string{"dev", "--dir", c.Dir, "--base-port", strconv.Itoa(FreePorts(t))}, args...)
	c.dev = exec.Command(program, args...)
	log, err := os.Create(filepath.Join(c.Dir, "dev.log"))
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	c.dev.Stdout, c.dev.Stderr = log, log
	c.dev.Env = append(append(environ(), c.runtimeDir()), env...)
	began := time.Now()
	if err := c.dev.Start(); err != nil {
		t.Fatal(err)
	}
	go func() {
		defer close(c.ended)
		_ = c.dev.Wait() // dev.log has the reason
	}()
	t.Cleanup(c.close)
	c.readClusterFile()
	c.Startup = time.Since(began)
	for _, p := range c.Peers {
		p.program = program
	}
	return c
}

// settingsFile writes a settings file for the flag --config.
func settingsFile(t testing.TB, settings string) string {
	t.Helper()
	return testkit.TempFile(t, "settings.yaml", settings)
}

// runtimeDir is the environment variable by which the command line finds the peers of its user.
func (c *Cluster) runtimeDir() string { return "XDG_RUNTIME_DIR=" + filepath.Join(c.Dir, "run") }

// readClusterFile waits for cluster.json, which `underlay dev` writes when all peers are ready.
func (c *Cluster) readClusterFile() {
	c.t.Helper()
	Eventually(c.t, 2*time.Minute, func() error {
		select {
		case <-c.ended:
			log, _ := os.ReadFile(filepath.Join(c.Dir, "dev.log"))
			c.t.Fatalf("underlay dev ended before its peers were ready:\n%s", log)
		default:
		}
		raw, err := os.ReadFile(filepath.Join(c.Dir, "cluster.json"))
		if err != nil {
			return err
		}
		var file struct {
			Peers    []*Peer
			Endpoint Peer
		}
		if err := json.Unmarshal(raw, &file); err != nil {
			return err
		}
		c.Peers, c.Endpoint = file.Peers, &file.Endpoint
		return nil
	})
	c.Endpoint.Name, c.Endpoint.REST, c.Endpoint.http = "the endpoint", c.Endpoint.API, newClient()
	for _, p := range c.Peers {
		p.dir, p.http, p.running = filepath.Join(c.Dir, p.Name), newClient(), true
	}
}

// Kill ends a peer's process with SIGKILL and waits for its end.
func (c *Cluster) Kill(p *Peer) {
	c.t.Helper()
	c.signal(p, syscall.SIGKILL)
	c.awaitExit(p)
}

// KillAll ends several peers with SIGKILL at the same moment and waits for their end. A peer may
// have ended before, for example because of a disk fault.
func (c *Cluster) KillAll(peers ...*Peer) {
	c.t.Helper()
	for _, p := range peers {
		if err := syscall.Kill(p.PID, syscall.SIGKILL); err != nil && !errors.Is(err, syscall.ESRCH) {
			c.t.Fatalf("kill %s: %v", p.Name, err)
		}
		p.running = false
	}
	for _, p := range peers {
		c.awaitExit(p)
	}
}

// Stop ends a peer's process with SIGTERM and waits for its end.
func (c *Cluster) Stop(p *Peer) {
	c.t.Helper()
	c.signal(p, syscall.SIGTERM)
	c.awaitStop(p)
}

// awaitStop waits for the end of a process that has got SIGTERM, and checks its exit code.
func (c *Cluster) awaitStop(p *Peer) {
	c.t.Helper()
	cmd := p.cmd
	c.awaitExit(p)
	if cmd != nil && !cmd.ProcessState.Success() {
		c.t.Errorf("%s ended with %s after SIGTERM, want exit code 0", p.Name, cmd.ProcessState)
	}
}

// Pause suspends a peer's process. Its connections stay open. On Linux it waits until the process
// has stopped, because its threads go on until one of them has handled the signal.
func (c *Cluster) Pause(p *Peer) {
	c.t.Helper()
	c.signal(p, syscall.SIGSTOP)
	p.paused = true
	Eventually(c.t, time.Minute, func() error {
		stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", p.PID))
		if err == nil && !bytes.Contains(stat, []byte(") T ")) && !bytes.Contains(stat, []byte(") Z ")) {
			return fmt.Errorf("%s has not stopped: %s", p.Name, stat)
		}
		return nil
	})
}

// Resume continues a paused process.
func (c *Cluster) Resume(p *Peer) {
	c.t.Helper()
	c.signal(p, syscall.SIGCONT)
	p.running, p.paused = true, false
}

func (c *Cluster) signal(p *Peer, sig syscall.Signal) {
	c.t.Helper()
	if err := syscall.Kill(p.PID, sig); err != nil {
		c.t.Fatalf("send %s to %s: %v", sig, p.Name, err)
	}
	p.running = false
}

// awaitExit waits until the process has ended and its parent has reaped it.
func (c *Cluster) awaitExit(p *Peer) {
	c.t.Helper()
	if p.cmd != nil {
		_ = p.cmd.Wait() // the callers check the exit code
		c.reportProcessorTime(p.cmd)
		p.cmd, p.paused = nil, false
		return
	}
	Eventually(c.t, 20*time.Second, func() error {
		if err := syscall.Kill(p.PID, 0); !errors.Is(err, syscall.ESRCH) {
			return fmt.Errorf("%s (process %d) is still running", p.Name, p.PID)
		}
		return nil
	})
	p.paused = false
}

// AwaitEnd waits until a peer's process has ended by itself.
func (c *Cluster) AwaitEnd(p *Peer) {
	c.t.Helper()
	c.awaitExit(p)
	p.running = false
}

// StopRemoved waits until a removed peer reports its removal, and then stops it.
func (c *Cluster) StopRemoved(p *Peer) {
	c.t.Helper()
	c.awaitRemoved(p)
	c.Stop(p)
}

// awaitRemoved waits until a peer's health check says that it was removed, and how to add it again.
func (c *Cluster) awaitRemoved(p *Peer) {
	c.t.Helper()
	Eventually(c.t, time.Minute, func() error {
		err := health(p)
		if err == nil || !strings.Contains(err.Error(), "underlay peers add") ||
			!strings.Contains(err.Error(), "not_member") {
			return fmt.Errorf("%s does not report its removal: %v", p.Name, err)
		}
		return nil
	})
}

// Restart starts a peer that has ended. It does not wait until the peer is ready.
func (c *Cluster) Restart(p *Peer) {
	c.t.Helper()
	log, err := os.OpenFile(p.logFile(), os.O_APPEND|os.O_WRONLY, 0)
	if err != nil {
		c.t.Fatal(err)
	}
	defer log.Close()
	program := p.program
	if program == "" {
		program = Underlay(c.t)
	}
	p.cmd = exec.Command(program, append([]string{"daemon", "--config",
		filepath.Join(p.dir, "underlay.yaml")}, p.flags...)...)
	p.cmd.Stdout, p.cmd.Stderr = log, log
	p.cmd.Env = append(append(environ(), c.runtimeDir()), p.env...)
	if err := p.cmd.Start(); err != nil {
		c.t.Fatal(err)
	}
	p.PID, p.running = p.cmd.Process.Pid, true
}

// RestartReady starts peers that have ended, and waits until they are ready.
func (c *Cluster) RestartReady(peers ...*Peer) {
	c.t.Helper()
	for _, p := range peers {
		c.Restart(p)
	}
	c.AwaitReady(peers...)
}

// AwaitReady waits until the given peers are ready.
func (c *Cluster) AwaitReady(peers ...*Peer) {
	c.t.Helper()
	for _, p := range peers {
		Eventually(c.t, time.Minute, func() error { return health(p) })
	}
}

// health returns nil if the peer is ready.
func health(p *Peer) error {
	status, body, err := p.tryBody(http.MethodGet, "/health", "")
	if err == nil && status != http.StatusNoContent {
		err = fmt.Errorf("%s is not ready: status %d: %s", p.Name, status, body)
	}
	return err
}

// close checks the invariants and stops all processes. Further calls do nothing.
func (c *Cluster) close() {
	if c.closed {
		return
	}
	c.closed = true
	defer c.end() // also if an invariant does not hold
	if !c.t.Failed() {
		c.checkInvariants()
	}
}

// end stops all processes at the same time, so that their drain delays overlap.
func (c *Cluster) end() {
	for _, p := range c.Peers {
		if p.paused { // a paused process does not handle SIGTERM
			c.Resume(p)
		}
		if p.cmd != nil {
			c.signal(p, syscall.SIGTERM)
		}
	}
	if c.dev != nil {
		_ = c.dev.Process.Signal(syscall.SIGTERM) // fails if it has ended
		<-c.ended
		c.reportProcessorTime(c.dev)
	}
	for _, p := range c.Peers {
		if p.cmd != nil {
			c.awaitStop(p)
		}
	}
	if c.t.Failed() {
		c.showLogs()
	}
}

// reportProcessorTime reports the processor time of an ended process, including its children.
func (c *Cluster) reportProcessorTime(cmd *exec.Cmd) {
	if state := cmd.ProcessState; state != nil {
		c.t.Attr(attribute.ProcessorTime, (state.UserTime() + state.SystemTime()).String())
	}
}

// showLogs adds the end of each peer's log to the output of a failed test.
func (c *Cluster) showLogs() {
	const most = 6000
	for _, p := range c.Peers {
		raw, _ := os.ReadFile(p.logFile())
		c.t.Logf("log of %s:\n%s", p.Name, raw[max(0, len(raw)-most):])
	}
}

func (p *Peer) logFile() string { return filepath.Join(p.dir, "underlay.log") }

// log returns the whole log of a peer.
func (p *Peer) log(t testing.TB) string {
	t.Helper()
	return string(testkit.ReadFile(t, p.logFile()))
}

// Eventually calls f until it returns nil. After limit the test fails with f's last error. The
// pauses grow with the wait, so that a long one leaves the processors to other tests.
func Eventually(t testing.TB, limit time.Duration, f func() error) {
	t.Helper()
	for began := time.Now(); ; {
		err := f()
		waited := time.Since(began)
		if err == nil {
			attribute.ReportWait(t, waited, limit)
			return
		}
		if waited > limit {
			t.Fatalf("after %s: %v", limit, err)
		}
		time.Sleep(min(max(waited/10, 20*time.Millisecond), 500*time.Millisecond))
	}
}
