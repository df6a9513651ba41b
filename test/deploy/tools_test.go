package deploy

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/underlay/underlay/config"
	"github.com/underlay/underlay/test/testkit"
)

// tool returns the path of a program. If it is missing, the test is skipped and from tells how to
// install it.
func tool(t *testing.T, name, from string) string {
	t.Helper()
	for _, candidate := range []string{name, "/usr/sbin/" + name} {
		if path, err := exec.LookPath(candidate); err == nil {
			return path
		}
	}
	t.Skipf("%s is not installed: %s", name, from)
	return ""
}

// run runs a program in the root of the repository and returns its output. An error fails the test.
func run(t *testing.T, program string, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Dir = root
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Errorf("%s %s: %v\n%s", filepath.Base(program), strings.Join(args, " "), err, out)
	}
	return string(out)
}

// TestTemplatesLint runs cfn-lint. Errors, warnings and hints fail the test.
func TestTemplatesLint(t *testing.T) {
	lint := tool(t, "cfn-lint", "pip install cfn-lint")
	run(t, lint, "--include-checks", "W", "--", "deploy/aws/network.yaml", "deploy/aws/cluster.yaml",
		"deploy/aws/cold.yaml")
}

// TestScripts runs shellcheck on all shell scripts and on the script in the user data.
func TestScripts(t *testing.T) {
	shellcheck := tool(t, "shellcheck", "apt-get install shellcheck")
	var scripts []string
	for _, folder := range []string{"deploy", "internal/tools", "test/dockertest", "test/kubetest",
		".ci"} {
		err := filepath.WalkDir(filepath.Join(root, folder), func(path string, d os.DirEntry,
			err error) error {
			if err != nil || d.IsDir() {
				return err
			}
			content, err := os.ReadFile(path)
			if regexp.MustCompile(`^#!.*\b(ba)?sh\n`).Match(content) {
				scripts = append(scripts, path)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	if len(scripts) < 8 {
		t.Errorf("got %d scripts, want at least 8: %v", len(scripts), scripts)
	}
	install := cloudConfig(t, evaluate(t, readTemplate(t, "cluster.yaml"),
		nil).userData())[installFile]
	embedded := testkit.TempFile(t, "underlay-install", install)
	for _, script := range append(scripts, embedded) {
		path, err := filepath.Abs(script)
		if err != nil {
			t.Fatal(err)
		}
		run(t, shellcheck, "--severity=style", "--exclude=SC1091", "--external-sources", path)
	}
}

// TestUnitsAreHardened checks systemd's rating of the services, which goes from 0 (safe) to 10.
func TestUnitsAreHardened(t *testing.T) {
	analyze := tool(t, "systemd-analyze", "apt-get install systemd")
	for _, unit := range []string{"underlay", "underlay-backup"} {
		out := run(t, analyze, "security", "--no-pager", "--offline=yes",
			"deploy/systemd/"+unit+".service")
		found := regexp.MustCompile(`exposure level for \S+: (\d+\.\d+)`).FindStringSubmatch(out)
		if found == nil {
			t.Fatalf("systemd-analyze security: got no exposure level in %s", out)
		}
		if exposure, err := strconv.ParseFloat(found[1], 64); err != nil || exposure > 3 {
			t.Errorf("%s: got exposure level %s, want at most 3: %v", unit, found[1], err)
		} else {
			t.Logf("%s: exposure %s", unit, found[1])
		}
	}
}

// stopLimit returns the service's TimeoutStopSec.
func stopLimit(t *testing.T) float64 {
	t.Helper()
	unit := testkit.ReadFile(t, filepath.Join(root, "deploy/systemd/underlay.service"))
	found := regexp.MustCompile(`(?m)^TimeoutStopSec=(\d+)s$`).FindSubmatch(unit)
	if found == nil {
		t.Fatal("underlay.service has no TimeoutStopSec")
	}
	limit, err := strconv.ParseFloat(string(found[1]), 64)
	if err != nil {
		t.Fatal(err)
	}
	return limit
}

// TestUnitWaitsForDrain checks that systemd waits longer than the packaged settings let a stop
// take.
func TestUnitWaitsForDrain(t *testing.T) {
	limit := stopLimit(t)
	conf, err := config.Load(config.LoadOptions{File: filepath.Join(root,
		"deploy/package/underlay.yaml")})
	if err != nil {
		t.Fatal(err)
	}
	if needs := conf.DrainDelay + conf.ShutdownTimeout; needs.Seconds() >= limit ||
		conf.DrainDelay == 0 {
		t.Errorf("got TimeoutStopSec %v s, want more than drain_delay and shutdown_timeout, %s", limit,
			needs)
	}
}

// TestUnitRestartsAfterPanic checks that systemd restarts a peer with exit status 2. A panic ends
// with it, and so does wrong usage.
func TestUnitRestartsAfterPanic(t *testing.T) {
	unit := testkit.ReadFile(t, filepath.Join(root, "deploy/systemd/underlay.service"))
	if !bytes.Contains(unit, []byte("\nRestart=on-failure\n")) ||
		bytes.Contains(unit, []byte("\nRestartPreventExitStatus=")) {
		t.Error("underlay.service: want Restart=on-failure without RestartPreventExitStatus")
	}
}

// TestUnitReloads checks that `systemctl reload` sends SIGHUP, after which a peer reads its
// settings.
func TestUnitReloads(t *testing.T) {
	unit := testkit.ReadFile(t, filepath.Join(root, "deploy/systemd/underlay.service"))
	if !bytes.Contains(unit, []byte("\nExecReload=/bin/kill -HUP $MAINPID\n")) {
		t.Error("underlay.service: want an ExecReload that sends HUP")
	}
}

// TestLocalBalancer checks that the balancer for developers has the ports and checks of those on
// AWS, and that HAProxy accepts its configuration.
func TestLocalBalancer(t *testing.T) {
	file := "deploy/local/haproxy.cfg"
	content := testkit.ReadFile(t, filepath.Join(root, file))
	for _, line := range []string{
		"bind 127.0.0.1:8080", "bind 127.0.0.1:5001", "bind 127.0.0.1:9095", "httpchk GET /readyz",
		"httpchk GET /health",
		"expect status 204", "check inter 10s fall 2 rise 2", "timeout server 60s", "balance roundrobin",
		"retries 0", "timeout server 3600s", "option abortonclose",
	} {
		if !bytes.Contains(content, []byte(line+"\n")) &&
			!bytes.Contains(content, []byte(" "+line+"\n")) {
			t.Errorf("%s lacks %q", file, line)
		}
	}
	t.Setenv("DEV_LB_DIR", t.TempDir())
	run(t, tool(t, "haproxy", "apt-get install haproxy"), "-c", "-q", "-f", file)
}
