package deploy

import (
	"cmp"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/underlay/underlay/config"
	"github.com/underlay/underlay/test/testkit"
)

func source(t *testing.T, path string) string {
	t.Helper()
	return string(testkit.ReadFile(t, filepath.Join(root, path)))
}

// expectKind checks the setting s3.buckets in a file of the machine.
func (m machine) expectKind(when, file, want string) {
	m.t.Helper()
	conf, err := config.Load(config.LoadOptions{File: filepath.Join(m.dir, file),
		Getenv: func(name string) (string, bool) { return m.dir, name == "HOME" }})
	if err != nil || conf.S3.Buckets != want {
		m.t.Errorf("%s: got s3.buckets %q, %v, want %q", when, conf.S3.Buckets, err, want)
	}
}

// Only the machines of a cluster that this release has founded get private buckets.
func TestKindOfBucketsOnAWS(t *testing.T) {
	for when, c := range map[string]struct{ genesis, recorded, file, want string }{
		"a new cluster":                  {want: "private"},
		"a new machine of that cluster":  {genesis: "members", recorded: "private", want: "private"},
		"a new volume in an old cluster": {genesis: "members"},
		"an old volume in a new stack":   {file: "cluster/.keep"},
	} {
		m := newMachine(t)
		m.write("recorded", c.recorded)
		m.write("var/lib/underlay/member.json", `{"cluster":"prod","slot":"b"}`)
		m.write("var/lib/underlay/"+cmp.Or(c.file, ".keep"), "")
		m.add("underlay", parametersOf(c.genesis))
		commands := m.mustBoot()
		m.expectKind(when, settingsFile, c.want)
		if strings.Contains(commands, "record /underlay/prod/genesis-1-buckets private") !=
			(c.want != c.recorded) {
			t.Errorf("%s: got the commands\n%s\nwant a record only of a new kind", when, commands)
		}

		m.write("recorded", "")
		m.write("var/lib/underlay/cluster/.keep", "")
		m.add("underlay", parametersOf(""))
		m.mustBoot()
		m.expectKind(when+", brought back in a new stack", settingsFile, c.want)
	}
}

// parametersOf replaces underlay for a stack with these first members. The kind of buckets is in
// the file "recorded". A read does not see a write of the same boot, because it is eventually
// consistent.
func parametersOf(genesis string) string {
	return `case "$*" in
"aws read /underlay/prod/genesis-1") echo ` + genesis + ` ;;
"aws read /underlay/prod/genesis-1-buckets") cat "$UNDERLAY_ROOT/recorded" ;;
esac
` + fakeProgram
}

// A new stack may boot an added slot before the first ones have recorded the kind.
func TestKindOfBucketsInAnEarlySlot(t *testing.T) {
	m := machineIn(t, "d")
	m.write("recorded", "")
	m.add("underlay", parametersOf(""))
	m.add("curl", `echo private >"$UNDERLAY_ROOT/recorded"`) // the cluster has formed
	if commands := m.mustBoot(); strings.Contains(commands, "aws record") {
		t.Errorf("got the commands\n%s\nwant no record by an added slot", commands)
	}
	m.expectKind("after the boot", settingsFile, "private")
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

// Only the first installation of the package makes buckets private.
func TestKindOfBucketsInPackage(t *testing.T) {
	const settings = "etc/underlay/underlay.yaml"
	for _, c := range []struct{ args, file, want string }{
		{args: "configure", want: "private"}, {args: "1", want: "private"},
		{args: "configure 0.1.0"}, {args: "2"}, {args: "1", file: "cluster/.keep"},
	} {
		m := newMachine(t)
		m.add("getent", "")
		m.write(settings, source(t, "deploy/package/underlay.yaml")+"s3:\n  listen: 127.0.0.1:9098\n")
		m.write("var/lib/underlay/"+cmp.Or(c.file, ".keep"), "")
		for range 2 {
			m.runInside(source(t, "deploy/package/scripts/postinstall.sh"), c.args, "/etc/underlay",
				"/var/lib/underlay", "/run/systemd")
		}
		m.expectKind(c.args+" "+c.file, settings, c.want)
	}
}

// Only the first start of the containers makes buckets private.
func TestKindOfBucketsInContainers(t *testing.T) {
	var compose struct {
		Services map[string]struct{ Entrypoint []string }
	}
	text := source(t, "deploy/container/compose.yaml")
	if err := yaml.Unmarshal([]byte(text), &compose); err != nil {
		t.Fatal(err)
	}
	script := strings.ReplaceAll(compose.Services["secrets"].Entrypoint[2], "$$", "$")
	for file, want := range map[string]string{".keep": "private", "secret": ""} {
		m := newMachine(t)
		m.write("run/secrets/"+file, clusterSecret)
		for range 2 {
			m.runInside(script, "", "/run/secrets", "/given")
		}
		m.expectKind("with the file "+file, "run/secrets/settings.yaml", want)
	}
}
