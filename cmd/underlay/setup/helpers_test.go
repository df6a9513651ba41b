package setup

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/config"
)

// machine is a host in a temporary directory. No peer runs on it.
type machine struct {
	t   *testing.T
	dir string
	env map[string]string
}

// anyPorts are settings that need no port of the machine that runs the tests.
const anyPorts = `gateway.listen: 127.0.0.1:0
api: {listen: "127.0.0.1:0", rest_listen: ""}
psa.listen: ""
s3.listen: ""
cluster.listen: 127.0.0.1:0
ipfs:
  Addresses: {Swarm: []}
`

func newMachine(t *testing.T, settings string) *machine {
	m := &machine{t: t, dir: t.TempDir()}
	m.env = map[string]string{"HOME": m.dir, config.EnvFile: m.path("etc/underlay.yaml")}
	m.write("etc/underlay.yaml", anyPorts+"data_dir: "+m.path("data")+"\n"+settings)
	return m
}

func (m *machine) path(name string) string { return filepath.Join(m.dir, name) }

func (m *machine) must(err error) {
	m.t.Helper()
	if err != nil {
		m.t.Fatal(err)
	}
}

func (m *machine) write(name, text string) {
	m.t.Helper()
	m.must(os.MkdirAll(filepath.Dir(m.path(name)), 0o755))
	m.must(os.WriteFile(m.path(name), []byte(text), 0o644))
}

func (m *machine) read(name string) string {
	m.t.Helper()
	data, err := os.ReadFile(m.path(name))
	m.must(err)
	return string(data)
}

func (m *machine) secret() string { return strings.TrimSpace(m.read("etc/secret")) }

// edit replaces a text in the settings.
func (m *machine) edit(old, fresh string) {
	m.t.Helper()
	text := m.read("etc/underlay.yaml")
	if !strings.Contains(text, old) {
		m.t.Fatalf("the settings lack %q:\n%s", old, text)
	}
	m.write("etc/underlay.yaml", strings.Replace(text, old, fresh, 1))
}

// hasRun leaves the files by which the commands know that a peer has run with these secrets.
func (m *machine) hasRun(secrets ...string) {
	var raw [][]byte
	for _, secret := range secrets {
		one, err := hex.DecodeString(secret)
		m.must(err)
		raw = append(raw, one)
	}
	ring, err := json.Marshal(map[string]any{"secrets": raw})
	m.must(err)
	m.write("data/cluster/secrets.json", string(ring))
	m.write("data/cluster/log/meta", "")
}

func (m *machine) lookup(name string) (string, bool) {
	value, ok := m.env[name]
	return value, ok
}

// settings returns the peer's settings.
func (m *machine) settings() config.Config {
	m.t.Helper()
	c, err := config.Load(config.LoadOptions{Getenv: m.lookup})
	m.must(err)
	return c
}

// tree returns the mode and the content of everything on the machine.
func (m *machine) tree() map[string]string {
	all := make(map[string]string)
	m.must(filepath.WalkDir(m.dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := e.Info()
		data, _ := os.ReadFile(path) // a directory has none
		all[path] = fmt.Sprint(info.Mode(), string(data))
		return err
	}))
	return all
}

// run runs a command, and returns its standard output, the rest of its output and its exit code.
func (m *machine) run(stdin string, args ...string) (stdout, stderr string, code int) {
	var out, notes bytes.Buffer
	root := &cobra.Command{Use: cli.Name, SilenceErrors: true, SilenceUsage: true}
	root.SetArgs(args)
	cli.Complete(root, cli.Environment{Lookup: m.lookup, Stdin: strings.NewReader(stdin), Stdout: &out,
		Stderr: &notes}, cli.Feature{AddCommands: func(root *cobra.Command, g *cli.Globals) {
		root.AddCommand(InitCommand(g), JoinCommand(g), InviteCommand(g))
	}})
	err := root.ExecuteContext(m.t.Context())
	if err != nil {
		fmt.Fprintln(&notes, err)
	}
	return out.String(), notes.String(), cli.ExitCode(err)
}

// ok runs a command that must succeed, and returns all its output.
func (m *machine) ok(stdin string, args ...string) string {
	m.t.Helper()
	stdout, stderr, code := m.run(stdin, args...)
	if code != 0 {
		m.t.Fatalf("%q exits with %d: %s", args, code, stderr)
	}
	return stdout + stderr
}

// unchanged checks that do changes nothing.
func (m *machine) unchanged(do func()) {
	m.t.Helper()
	before := m.tree()
	do()
	if after := m.tree(); !maps.Equal(before, after) {
		m.t.Errorf("the files have changed from\n%q\nto\n%q", before, after)
	}
}

// Hosts at which nothing listens.
const (
	hostB, hostC, hostD = "127.0.0.1:2", "127.0.0.1:3", "127.0.0.1:4"
	threeHosts          = "127.0.0.1:1," + hostB + "," + hostC
)

// newMember returns a machine after init and a run of its peer, which is reached at the first of
// threeHosts.
func newMember(t *testing.T, settings string, flags ...string) *machine {
	m := newMachine(t, "public_network: false\ncluster.announce: [127.0.0.1:1]\n"+settings)
	m.ok("", append([]string{"init"}, flags...)...)
	m.hasRun(m.secret())
	return m
}

func (m *machine) invite(host string) string {
	m.t.Helper()
	stdout, stderr, code := m.run("", "invite", "--quiet", host)
	if code != 0 {
		m.t.Fatalf("invite exits with %d: %s", code, stderr)
	}
	return stdout
}

// says checks that a text has all phrases, wherever its lines are broken.
func says(t *testing.T, text string, phrases ...string) {
	t.Helper()
	for _, phrase := range phrases {
		if !strings.Contains(strings.Join(strings.Fields(text), " "), phrase) {
			t.Errorf("%q is missing in:\n%s", phrase, text)
		}
	}
}
