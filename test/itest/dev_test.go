package itest

import (
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/underlay/underlay/test/testkit"
)

// `underlay dev` prints the addresses of the peers, reports the end of a peer, and stops all of
// them after SIGINT.
func TestDevTellsAndStops(t *testing.T) {
	t.Parallel()
	c := Start(t)
	output := func() string {
		raw := testkit.ReadFile(t, filepath.Join(c.Dir, "dev.log"))
		return string(raw)
	}
	for _, p := range c.Peers {
		for _, text := range []string{p.Name, p.Gateway, p.API, strconv.Itoa(p.PID)} {
			Eventually(t, TimeLimit(5*time.Second), func() error { return contains(output(), text) })
		}
	}
	dead := c.Peers[1]
	c.Kill(dead)
	Eventually(t, TimeLimit(5*time.Second), func() error {
		return contains(output(), fmt.Sprintf("%s (process %d) ended: signal: killed",
			dead.Name, dead.PID))
	})

	began := time.Now()
	if err := c.dev.Process.Signal(os.Interrupt); err != nil {
		t.Fatal(err)
	}
	for _, p := range c.Others(dead) {
		c.awaitExit(p)
		p.running = false
	}
	t.Logf("two peers stopped after %s", time.Since(began))
	for _, p := range c.Peers {
		if p != dead && !strings.Contains(p.log(t), "msg=stopped") {
			t.Errorf("%s did not log that it stopped", p.Name)
		}
	}
}

// `underlay dev` itself stops its peers when its terminal closes, because only Linux would do so.
func TestDevStopsAtAHangup(t *testing.T) {
	t.Parallel()
	if signal.Ignored(syscall.SIGHUP) {
		t.Skip("cannot run under nohup")
	}
	c := Start(t, "--peers", "1")
	testkit.Must(t, c.dev.Process.Signal(syscall.SIGHUP))
	c.AwaitEnd(c.Peers[0])
	<-c.ended
	if !c.dev.ProcessState.Success() {
		t.Errorf("underlay dev ended with %s, want exit code 0", c.dev.ProcessState)
	}
}

// contains returns an error if a command's output is missing a text.
func contains(s, text string) error {
	if !strings.Contains(s, text) {
		return fmt.Errorf("the output does not contain %q:\n%s", text, s)
	}
	return nil
}

// `underlay dev --dir` keeps the data of a cluster. Settings of --config apply to every peer.
func TestDevKeepsDataAndAppliesSettings(t *testing.T) {
	t.Parallel()
	settings := settingsFile(t, "ipfs:\n  Pubsub:\n    Enabled: true\n")
	dir := t.TempDir()
	args := []string{"--dir", dir, "--config", settings}
	first := Start(t, args...)
	for _, p := range first.Peers {
		if got, err := p.RPC("config", "Pubsub.Enabled"); err != nil || !strings.Contains(got, "true") {
			t.Errorf("Pubsub.Enabled on %s: %s, %v, want true", p.Name, got, err)
		}
	}
	cid := first.Peers[0].mustAdd(t, []byte("kept in --dir"), "")
	first.Acked(cid)
	first.close()

	second := Start(t, args...)
	second.Acked(cid)
	for i, p := range second.Peers {
		if p.ID != first.Peers[i].ID {
			t.Errorf("%s has another ID than before", p.Name)
		}
		if _, err := p.Fetch("/ipfs/" + cid); err != nil {
			t.Errorf("gateway of %s after a restart: %v", p.Name, err)
		}
	}
}

// `underlay dev` names the ports in use before it starts or writes anything. Its peers end if it
// is killed.
func TestDevNamesTakenPorts(t *testing.T) {
	t.Parallel()
	c := Start(t)
	port := func(url string) string { return url[strings.LastIndex(url, ":")+1:] }
	base, err := strconv.Atoi(port(c.Peers[0].API))
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	out, err := exec.Command(Underlay(t), "dev", "--dir", dir, "--base-port",
		strconv.Itoa(base-95)).CombinedOutput()
	if err == nil {
		t.Fatalf("a second cluster has started on the same ports:\n%s", out)
	}
	for _, text := range []string{port(c.Peers[0].Gateway), port(c.Peers[2].REST), "--base-port"} {
		if err := contains(string(out), text); err != nil {
			t.Error(err)
		}
	}
	if entries, err := os.ReadDir(dir); err != nil || len(entries) > 0 {
		t.Errorf("underlay dev has written %v, %v, want nothing", entries, err)
	}
	end := syscall.SIGKILL
	if runtime.GOOS != "linux" { // only Linux can end a process with its parent
		end = syscall.SIGTERM
	}
	testkit.Must(t, c.dev.Process.Signal(end))
	for _, p := range c.Peers {
		Eventually(t, 20*time.Second, func() error {
			if err := syscall.Kill(p.PID, 0); err == nil {
				return fmt.Errorf("%s is still running", p.Name)
			}
			return nil
		})
		p.running = false
	}
}
