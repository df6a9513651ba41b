package boottest

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/underlay/underlay/test/itest"
)

// instance is an EC2 instance. It is a container with its own layer over the image, and with the
// attached disks.
type instance struct {
	t        *testing.T
	number   int
	id       string
	stack    string
	slot     string
	volume   *volume // the volume in its tag, which may be attached or not
	userData string

	// Guarded by the region's lock.
	addr  string // changes with each start
	state string

	root, disks string    // directories
	groups      []string  // its control group in each hierarchy of systemd
	booted      time.Time // the time of the last boot

	plugged   bool // connected to the network
	container *exec.Cmd
	ended     chan struct{} // closed when the container has ended
}

// newInstance returns an instance that has never booted.
func newInstance(t *testing.T, number int, slot string, v *volume, userData,
	image string) *instance {
	t.Helper()
	dir := t.TempDir()
	i := &instance{
		t: t, number: number, id: fmt.Sprintf("i-%017x", number), slot: slot, volume: v,
		userData: userData,
		root:     filepath.Join(dir, "root"), disks: filepath.Join(dir, "disks"),
	}
	upper, work := filepath.Join(dir, "upper"), filepath.Join(dir, "work")
	for _, d := range []string{i.root, i.disks, upper, work} {
		i.check(os.Mkdir(d, 0o755))
	}
	i.groups = makeGroups(t)
	i.check(mount("overlay", i.root, "overlay", 0, "lowerdir="+image+",upperdir="+upper+",workdir="+
		work))
	t.Cleanup(func() {
		switch {
		case i.container != nil:
			i.crash()
		case i.plugged:
			i.check(i.unplug())
		}
		if t.Failed() {
			console, _ := os.ReadFile(filepath.Join(dir, "console")) // empty if it has not booted
			t.Logf("%s in slot %s:\n%s\n%s", i.id, slot, console[max(0, len(console)-2000):], i.journal())
		}
		if err := syscall.Unmount(i.root, 0); err != nil {
			t.Errorf("unmount the root of %s: %v", i.id, err)
		}
	})
	return i
}

func (i *instance) check(err error) {
	i.t.Helper()
	if err != nil {
		i.t.Fatalf("%s in slot %s: %v", i.id, i.slot, err)
	}
}

// plugIn connects the instance to the network.
func (i *instance) plugIn() error {
	i.plugged = true
	return plug(i.id, i.addr, i.number)
}

func (i *instance) unplug() error {
	i.plugged = false
	return unplug(i.id, i.number)
}

// boot boots an instance that is connected and off.
func (i *instance) boot() {
	i.t.Helper()
	i.spawn("--boot", "--bind="+i.disks+":/dev/disk/by-id")
}

// spawn starts the container, with more arguments for systemd-nspawn.
func (i *instance) spawn(args ...string) {
	i.t.Helper()
	console, err := os.OpenFile(filepath.Join(filepath.Dir(i.root), "console"),
		os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	i.check(err)
	defer console.Close()
	i.container = inGroups(i.groups, "systemd-nspawn", append([]string{"--quiet", "--register=no",
		"--keep-unit", "--console=pipe", "--resolv-conf=off", "--timezone=off", "--link-journal=no",
		"--machine=" + i.id, "--directory=" + i.root, "--network-namespace-path=/run/netns/" + i.id},
		args...)...)
	i.container.Stdout, i.container.Stderr = console, console
	i.ended = make(chan struct{})
	i.booted = time.Now()
	i.check(i.container.Start())
	go func(c *exec.Cmd, ended chan struct{}) {
		defer close(ended)
		_ = c.Wait() // the status does not matter
	}(i.container, i.ended)
}

// init returns the process ID of the container's init.
func (i *instance) init() (int, error) {
	pid := i.container.Process.Pid
	raw, err := os.ReadFile(fmt.Sprintf("/proc/%d/task/%d/children", pid, pid))
	if err != nil {
		return 0, err
	}
	if len(bytes.Fields(raw)) != 1 {
		return 0, fmt.Errorf("find the init of %s: got processes %q, want one", i.id, raw)
	}
	return strconv.Atoi(string(bytes.TrimSpace(raw)))
}

// run runs a program on the instance and returns its output.
func (i *instance) run(args ...string) (string, error) {
	init, err := i.init()
	if err != nil {
		return "", err
	}
	return command("nsenter", append([]string{"--target", strconv.Itoa(init), "--mount", "--uts",
		"--ipc", "--net", "--pid"}, args...)...)
}

// shutDown requests an orderly shutdown.
func (i *instance) shutDown() {
	i.t.Helper()
	i.check(i.container.Process.Signal(syscall.SIGTERM))
}

// crash kills all processes of the instance at once.
func (i *instance) crash() {
	i.t.Helper()
	if init, err := i.init(); err == nil {
		_ = syscall.Kill(init, syscall.SIGKILL) // fails if the process has ended
	} else {
		_ = i.container.Process.Kill() // fails if the process has ended
	}
	i.await(10 * time.Second)
}

// await waits until the instance is off.
func (i *instance) await(limit time.Duration) {
	i.t.Helper()
	itest.Eventually(i.t, limit, func() error {
		select {
		case <-i.ended:
			return nil
		default:
			return fmt.Errorf("%s in slot %s still runs", i.id, i.slot)
		}
	})
	i.container = nil
	i.check(i.unplug())
}

// journal returns the last lines of the log, of all units by default.
func (i *instance) journal(units ...string) string {
	args := []string{"--directory=" + filepath.Join(i.root, "var/log/journal"), "--no-pager",
		"--lines=150", "--output=short-precise"}
	for _, u := range units {
		args = append(args, "--unit="+u)
	}
	out, err := command("journalctl", args...)
	if err != nil {
		out += err.Error()
	}
	return out
}

// says returns nil if a unit has logged a text.
func (i *instance) says(unit, text string) error {
	if log := i.journal(unit); !strings.Contains(log, text) {
		return fmt.Errorf("the log of %s on %s in slot %s lacks %q:\n%s", unit, i.id, i.slot, text, log)
	}
	return nil
}
