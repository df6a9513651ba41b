package deploy

import (
	"debug/buildinfo"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"
	"testing"

	"github.com/underlay/underlay/test/releases"
	"github.com/underlay/underlay/test/testkit"
)

// builtPackage returns the path of a package from `make package`, or skips the test.
func builtPackage(t *testing.T, kind string) string {
	t.Helper()
	path, err := releases.LatestPackage(root, "."+kind)
	if errors.Is(err, fs.ErrNotExist) {
		t.Skip(err)
	}
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// contents returns the expected files of a package.
func contents(t *testing.T, kind string) []string {
	t.Helper()
	files := []string{
		"/etc/underlay/underlay.yaml", "/usr/bin/underlay", "/usr/share/underlay/underlay.yaml",
		"/usr/lib/systemd/system/underlay-backup.service",
		"/usr/lib/systemd/system/underlay-backup.timer", "/usr/lib/systemd/system/underlay.service",
		"/usr/lib/underlay/aws-boot", "/usr/lib/underlay/aws-report", "/usr/lib/underlay/aws-volume",
		"/usr/share/doc/underlay/CHANGELOG.md", "/usr/share/underlay/nginx/underlay.conf",
		"/usr/share/doc/underlay/LICENSE-APACHE", "/usr/share/doc/underlay/LICENSE-MIT",
		"/usr/share/man/man1/underlay.1", "/usr/share/bash-completion/completions/underlay",
		"/usr/share/fish/vendor_completions.d/underlay.fish",
		map[string]string{"deb": "/usr/share/zsh/vendor-completions/_underlay",
			"rpm": "/usr/share/zsh/site-functions/_underlay"}[kind],
	}
	docs := os.DirFS(filepath.Join(root, "docs"))
	err := fs.WalkDir(docs, ".", func(path string, _ fs.DirEntry, err error) error {
		if strings.HasSuffix(path, ".md") {
			files = append(files, "/usr/share/doc/underlay/"+path)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	monitoring, err := os.ReadDir(filepath.Join(root, "deploy/monitoring"))
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range monitoring {
		files = append(files, "/usr/share/underlay/monitoring/"+file.Name())
	}
	slices.Sort(files)
	return files
}

// An upgrade must not overwrite the package that a rollback needs, so the name has the commit.
func TestPackageNamesItsCommit(t *testing.T) {
	for _, kind := range []string{"deb", "rpm"} {
		name := filepath.Base(builtPackage(t, kind))
		version := strings.TrimSpace(run(t, "bin/underlay", "version", "--quiet"))
		if !strings.HasPrefix(name, "underlay_"+version) || strings.Contains(name, "-dev_") {
			t.Errorf("got the package %s, want the version %s, with a commit or a time", name, version)
		}
	}
}

func TestDebPackage(t *testing.T) {
	deb, dpkg := builtPackage(t, "deb"), tool(t, "dpkg-deb", "it comes with Debian")
	var files, programs []string
	for line := range strings.Lines(run(t, dpkg, "--contents", deb)) {
		f := strings.Fields(line)
		if name := strings.TrimPrefix(f[5], "."); !strings.HasSuffix(name, "/") {
			files = append(files, name)
			if f[1] != "root/root" {
				t.Errorf("%s: got owner %s, want root", name, f[1])
			}
			if strings.HasPrefix(f[0], "-rwxr-xr-x") {
				programs = append(programs, name)
			}
		}
	}
	slices.Sort(files)
	if want := contents(t, "deb"); !slices.Equal(files, want) {
		t.Errorf("got files\n%s\nwant\n%s", strings.Join(files, "\n"), strings.Join(want, "\n"))
	}
	if want := []string{"/usr/bin/underlay", "/usr/lib/underlay/aws-boot"}; !slices.Equal(
		programs, want) {
		t.Errorf("got executable files %v, want %v", programs, want)
	}
	control := filepath.Join(t.TempDir(), "control")
	run(t, dpkg, "--control", deb, control)
	conffiles, err := os.ReadFile(filepath.Join(control, "conffiles"))
	if err != nil || strings.TrimSpace(string(conffiles)) != "/etc/underlay/underlay.yaml" {
		t.Errorf("got conffiles %q, %v, want only underlay.yaml", conffiles, err)
	}
	for _, script := range []string{"postinst", "prerm", "postrm"} {
		if _, err := os.Stat(filepath.Join(control, script)); err != nil {
			t.Error(err)
		}
	}
}

// TestProgramHasNoBuildPaths checks that the program has no paths of the build machine.
func TestProgramHasNoBuildPaths(t *testing.T) {
	builtPackage(t, "deb")
	info, err := buildinfo.ReadFile(filepath.Join(root, "bin/underlay"))
	if err != nil {
		t.Fatal(err)
	}
	if !slices.Contains(info.Settings, debug.BuildSetting{Key: "-trimpath", Value: "true"}) {
		t.Errorf("got build settings %v, want -trimpath", info.Settings)
	}
}

// TestRPMPackage checks the list of files. The data directory must not be in it, because an upgrade
// resets the owner of every entry.
func TestRPMPackage(t *testing.T) {
	rpm := tool(t, "rpm", "apt-get install rpm")
	var files []string
	for name := range strings.Lines(run(t, rpm, "-qp", "--list", builtPackage(t, "rpm"))) {
		if name = strings.TrimSpace(name); name != "/etc/underlay" {
			files = append(files, name)
		}
	}
	slices.Sort(files)
	if want := contents(t, "rpm"); !slices.Equal(files, want) {
		t.Errorf("got files\n%s\nwant\n%s", strings.Join(files, "\n"), strings.Join(want, "\n"))
	}
}

// TestUnitsInPackage runs systemd-analyze on the units in the unpacked package.
func TestUnitsInPackage(t *testing.T) {
	deb, dpkg := builtPackage(t, "deb"), tool(t, "dpkg-deb", "it comes with Debian")
	analyze := tool(t, "systemd-analyze", "apt-get install systemd")
	dir := t.TempDir()
	run(t, dpkg, "--extract", deb, dir)
	units, err := filepath.Glob(filepath.Join(dir, "usr/lib/systemd/system/*"))
	if err != nil || len(units) != 3 {
		t.Fatalf("got units %v, %v, want three", units, err)
	}
	command := regexp.MustCompile(`(?m)^(ExecStart=)/`)
	for _, unit := range units {
		content := testkit.ReadFile(t, unit)
		content = command.ReplaceAll(content, []byte("${1}"+dir+"/"))
		if err := os.WriteFile(unit, content, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if out := run(t, analyze, append([]string{"verify", "--man=no"}, units...)...); strings.Contains(
		out, dir) {
		t.Errorf("systemd-analyze verify: got warnings %s", out)
	}
}

// TestProgramInPackage runs the packaged program with the packaged settings.
func TestProgramInPackage(t *testing.T) {
	deb, dpkg := builtPackage(t, "deb"), tool(t, "dpkg-deb", "it comes with Debian")
	dir := t.TempDir()
	run(t, dpkg, "--extract", deb, dir)
	out := run(t, filepath.Join(dir, "usr/bin/underlay"), "config", "--config",
		filepath.Join(dir, "etc/underlay/underlay.yaml"))
	if !strings.Contains(out, "data_dir: /var/lib/underlay") {
		t.Errorf("got settings\n%s, want data_dir /var/lib/underlay", out)
	}
}
