package deploy

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/underlay/underlay/test/testkit"
)

// This file runs the package's scripts in the order of dpkg and rpm.

func source(t *testing.T, path string) string {
	t.Helper()
	return string(testkit.ReadFile(t, filepath.Join(root, path)))
}

// runInside runs a script with its absolute paths moved into the machine's folder.
func (m machine) runInside(script, args string, paths ...string) {
	m.t.Helper()
	for _, path := range paths {
		script = strings.ReplaceAll(script, path, m.dir+path)
	}
	m.add("script", "set -e\nset -- "+args+"\n"+script)
	m.write("start", "#!/bin/sh\nexec script\n")
	start := filepath.Join(m.dir, "start")
	if err := os.Chmod(start, 0o755); err != nil {
		m.t.Fatal(err)
	}
	if out, err := m.run(start); err != nil {
		m.t.Fatalf("%v\n%s", err, out)
	}
}

func (m machine) packageScript(name, args string) {
	m.t.Helper()
	m.add("getent", "")
	m.runInside(source(m.t, "deploy/package/scripts/"+name+".sh"), args, "/etc/underlay",
		"/var/lib/underlay", "/run/systemd", "/usr/share/underlay")
}

// install unpacks the package, which replaces no settings, and runs its script.
func (m machine) install(args string) {
	m.t.Helper()
	packaged := source(m.t, "deploy/package/underlay.yaml")
	m.write("usr/share/underlay/underlay.yaml", packaged)
	if _, err := os.Stat(filepath.Join(m.dir, settingsFile)); err != nil {
		m.write(settingsFile, packaged)
	}
	m.packageScript("postinstall", args)
}

func TestOnlyAFirstInstallationRequiresAToken(t *testing.T) {
	for args, want := range map[string]bool{"configure": true, "1": true, "configure 0.8.0": false,
		"2": false} {
		m := newMachine(t)
		m.install(args)
		m.install(args)
		tokens, _ := filepath.Glob(filepath.Join(m.dir, "*/*/admin-token"))
		more, _ := filepath.Glob(filepath.Join(m.dir, "*/*/*/admin-token"))
		if m.settings().API.RequireToken != want || len(tokens)+len(more) > 0 ||
			!want && m.read(settingsFile) != source(t, "deploy/package/underlay.yaml") {
			t.Errorf("%s: got the tokens %v %v and the settings\n%s", args, tokens, more,
				m.read(settingsFile))
		}
		if m.mustBoot(); m.settings().API.RequireToken {
			t.Errorf("%s: the settings on AWS have changed", args)
		}
	}
}

func TestReinstallationKeepsTheSettings(t *testing.T) {
	const own = "data_dir: /srv/underlay\n"
	chosen := source(t, "deploy/package/underlay.yaml") + "public_network: false\n"
	stays := func(string) error { return nil }
	renamed := func(file string) error { return os.Rename(file, file+".rpmsave") }
	replaced := func(file string) error { return os.WriteFile(file, []byte(own), 0o644) }
	for name, c := range map[string]struct {
		remove        string // the argument of preremove.sh; empty: the script saves nothing
		meanwhile     func(settings string) error
		install, want string
	}{
		"deb, removed":             {"remove", stays, "configure 0.9.0", chosen},
		"deb, purged":              {"remove", os.Remove, "configure", chosen},
		"deb, upgraded":            {"upgrade 0.9.1", stays, "configure 0.9.0", chosen},
		"rpm":                      {"0", renamed, "1", chosen},
		"rpm of an older release":  {"", renamed, "1", chosen},
		"the operator's new files": {"0", replaced, "1", own},
	} {
		m := newMachine(t)
		file := filepath.Join(m.dir, settingsFile)
		m.write(settingsFile, chosen)
		testkit.Must(t, os.Chmod(file, 0o640))
		m.packageScript("preremove", c.remove)
		testkit.Must(t, c.meanwhile(file))
		m.packageScript("postremove", c.remove)
		m.install(c.install)
		info, err := os.Stat(file)
		testkit.Must(t, err)
		if got := m.read(settingsFile); got != c.want || info.Mode().Perm() != 0o640 {
			t.Errorf("%s: got the mode %v and the settings\n%s", name, info.Mode(), got)
		}
		if _, err := os.Stat(file + ".removed"); err == nil {
			t.Errorf("%s: the copy is left, and would become stale", name)
		}
	}
}
