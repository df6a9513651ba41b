package boottest

import (
	"crypto/rand"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/underlay/underlay/test/itest"
)

// This file gives each machine its own control groups. Otherwise the same service would have one
// group on all machines, and stopping it on one would wait for the others or remove their group.

// makeGroups creates a group below the test's own in each hierarchy that systemd tracks its services
// in. It removes them at the end of the test.
func makeGroups(t *testing.T) (groups []string) {
	t.Helper()
	current, err := os.ReadFile("/proc/self/cgroup")
	if err != nil {
		t.Fatal(err)
	}
	mounts := map[string][]string{"": {".", "unified"}, "name=systemd": {"systemd"}}
	own := "underlay-boot-" + rand.Text() // systemd-nspawn uses the path of one hierarchy in both
	for line := range strings.Lines(string(current)) {
		fields := strings.SplitN(strings.TrimSpace(line), ":", 3) // number, controllers and path
		for _, name := range mounts[fields[1]] {
			parent := filepath.Join("/sys/fs/cgroup", name, fields[2])
			if _, err := os.Stat(filepath.Join(parent, "cgroup.procs")); err != nil {
				continue
			}
			group := filepath.Join(parent, own)
			if err := os.Mkdir(group, 0o755); err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() {
				itest.Eventually(t, waitTimeout, func() error { return removeGroup(group) })
			})
			groups = append(groups, group)
		}
	}
	return groups
}

// removeGroup removes a group and those below it. It fails while they have processes.
func removeGroup(group string) error {
	var dirs []string
	err := filepath.WalkDir(group, func(path string, e fs.DirEntry, err error) error {
		if err == nil && e.IsDir() {
			dirs = append(dirs, path)
		}
		return err
	})
	for _, dir := range slices.Backward(dirs) {
		if err == nil {
			err = os.Remove(dir)
		}
	}
	return err
}

// inGroups returns a command that runs a program in these control groups.
func inGroups(groups []string, program string, args ...string) *exec.Cmd {
	const enter = `while [ "$1" != -- ]; do echo 0 >"$1/cgroup.procs"; shift; done; shift; exec "$@"`
	return exec.Command("sh", slices.Concat([]string{"-ec", enter, "sh"}, groups,
		[]string{"--", program}, args)...)
}
