package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/underlay/underlay/test/testkit"
)

// Only a machine without the service gets the advice to run "underlay dev".
func TestAdviceWithoutAPeer(t *testing.T) {
	const (
		loaded = "LoadState=loaded UnitFileState=enabled "
		dev    = `"underlay dev"`
		setUp  = `"sudo underlay init", or join a cluster with "sudo underlay join"`
		log    = `"sudo journalctl -e -u underlay"`
	)
	dir := t.TempDir()
	shown := filepath.Join(dir, "systemctl.out")
	testkit.Must(t, os.WriteFile(filepath.Join(dir, "systemctl"),
		[]byte("#!/bin/sh\ntest -s \"$0.out\" && cat \"$0.out\"\n"), 0o755))
	lookup := func(string) (string, bool) { return "/absent:" + dir, true }
	for _, row := range []struct {
		name, shows    string // systemctl fails if it shows nothing
		unitFile, user bool
		want           string
	}{
		{name: "no systemd", want: dev},
		{name: "no systemd, but the package", unitFile: true, want: setUp},
		{name: "no package", shows: "LoadState=not-found ActiveState=inactive", want: dev},
		{name: "masked", shows: "LoadState=masked ActiveState=inactive", unitFile: true, want: dev},
		{name: "never set up", shows: "LoadState=loaded UnitFileState=disabled ActiveState=inactive",
			want: setUp},
		{name: "stopped", shows: loaded + "ActiveState=inactive", want: "is stopped. Start it"},
		{name: "failed", shows: loaded + "ActiveState=failed", want: "has failed. " + log},
		{name: "started by hand, and failed", want: "has failed. " + log,
			shows: "LoadState=loaded UnitFileState=disabled ActiveState=failed"},
		{name: "before its first restart", want: "restarting it. " + log,
			shows: loaded + "ActiveState=activating SubState=auto-restart NRestarts=0"},
		{name: "during a restart", want: "restarting it. " + log,
			shows: loaded + "ActiveState=activating SubState=start NRestarts=3"},
		{name: "starting", want: "still starting. " + log,
			shows: loaded + "ActiveState=activating SubState=start NRestarts=0"},
		{name: "stopping", shows: loaded + "ActiveState=deactivating", want: "is stopping. " + log},
		{name: "running", shows: loaded + "ActiveState=active", want: "does not answer. " + log},
		{name: "running, without sudo", shows: loaded + "ActiveState=active", user: true,
			want: "with sudo"},
	} {
		testkit.WriteFile(t, shown, strings.ReplaceAll(row.shows, " ", "\n"))
		unitFile := filepath.Join(dir, "absent")
		if row.unitFile {
			unitFile = shown
		}
		s := findService(lookup, unitFile)
		s.asRoot = !row.user
		got := s.advice()
		if !strings.Contains(got, row.want) || strings.Contains(got, dev) != (row.want == dev) ||
			strings.Contains(got, setUp) != (row.want == setUp) {
			t.Errorf("%s: got %q, want %q", row.name, got, row.want)
		}
	}
}
