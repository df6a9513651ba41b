package itest

import (
	"bytes"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/internal/parse"
	"github.com/underlay/underlay/test/testkit"
)

var updateTranscripts = flag.Bool("update", false, "write the transcripts in testdata/cli "+
	"instead of comparing them")

// commandLine runs the command line as a user in an own home directory.
type commandLine struct {
	t          testing.TB
	exe        string
	env        []string
	dir        string // where commands run
	transcript bytes.Buffer
}

// shell returns a user of the command line whose peers are those of the cluster.
func (c *Cluster) shell() *commandLine {
	c.t.Helper()
	u := newUser(c.t)
	u.env = append(u.env, c.runtimeDir())
	return u
}

// newUser returns a user of the command line without peers.
func newUser(t testing.TB) *commandLine {
	t.Helper()
	home, dir := t.TempDir(), testkit.RealTempDir(t)
	exe := Underlay(t)
	return &commandLine{t: t, exe: exe, dir: dir, env: []string{"HOME=" + home,
		"PATH=" + filepath.Dir(exe) + ":" + os.Getenv("PATH"), "TERM=xterm"}}
}

// output is the result of a command.
type output struct {
	stdout, stderr string
	code           int
}

// run runs a command with the given standard input.
func (cl *commandLine) run(input string, args ...string) output {
	cl.t.Helper()
	cmd := exec.Command(cl.exe, args...)
	cmd.Env, cmd.Dir, cmd.Stdin = cl.env, cl.dir, strings.NewReader(input)
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	if err := cmd.Run(); err != nil && !errors.As(err, new(*exec.ExitError)) {
		cl.t.Fatal(err)
	}
	out := output{stdout.String(), stderr.String(), cmd.ProcessState.ExitCode()}
	if strings.Contains(out.stdout+out.stderr, "\x1b") {
		cl.t.Errorf("underlay %v prints escape codes without a terminal: %q %q", args, out.stdout,
			out.stderr)
	}
	return out
}

// must runs a command that has to succeed, and returns its standard output.
func (cl *commandLine) must(args ...string) string {
	cl.t.Helper()
	out := cl.run("", args...)
	if out.code != 0 {
		cl.t.Fatalf("underlay %v: exit code %d: %s%s", args, out.code, out.stdout, out.stderr)
	}
	return out.stdout
}

// say runs a command and adds its output to the transcript.
func (cl *commandLine) say(args ...string) { cl.t.Helper(); cl.sayTo("", args...) }

// sayTo is say with a standard input.
func (cl *commandLine) sayTo(input string, args ...string) {
	cl.t.Helper()
	out := cl.run(input, args...)
	fmt.Fprintf(&cl.transcript, "$ underlay %s\n%s", strings.Join(args, " "), out.stdout)
	for line := range strings.Lines(out.stderr) {
		cl.transcript.WriteString("! " + line)
	}
	if out.code != 0 {
		fmt.Fprintf(&cl.transcript, "exit code %d\n", out.code)
	}
	cl.transcript.WriteByte('\n')
}

// masks replace the parts of transcripts that change from run to run.
func (cl *commandLine) masks() []struct{ pattern, with string } {
	return []struct{ pattern, with string }{
		{`  +`, "  "}, // the columns
		{regexp.QuoteMeta(cl.dir), "DIR"},
		{`12D3Koo\w{45}`, "PEER"},
		{`"version":"[^"]+"`, `"version":"VERSION"`},
		{regexp.QuoteMeta(strings.TrimSpace(cl.must("version", "-q"))), "VERSION"},
		{`127\.0\.0\.1[:/](tcp/|udp/)?\d+`, "ADDRESS"},
		{`\d{4}-\d\d-\d\d[T ][\d:.]+Z?`, "TIME"},
		{`\b(\d+[smhd]) ago`, "AGE"},
		{`[\d.]+ ([KMGT]i)?B`, "SIZE"},
		{`"free":\d+,"size":\d+`, `"free":N,"size":N`},
		{`,"transfers":\{.*?\}`, ""}, // a new leader has none yet
		{
			`("(?:repo_size|storage_max|term|applied|behind|last_index|last_contact_ms|weight|index)":)-?\d+`, "${1}N"},
		{`("id":)"\d+(-\d+)?"`, `${1}"N"`},
		{`, term \d+`, ", TERM"},
		{`entry \d+; the log ends at \d+`, "ENTRIES"},
		{`last contact \d+ ms ago`, "last contact AGE"},
		{`Leader  (this peer|PEER, last contact AGE|peer\d)`, "Leader  WHO"},
		{`Role  \w+, TERM`, "Role  ROLE"},
		{`"state":"\w+"`, `"state":"STATE"`},
		{`"leader":(true|false)`, `"leader":BOOL`},
		{`  (leader|follower|member)  `, "  ROLE  "},
		{`"peer_map":\{.*?\}\}`, `"peer_map":{...}`}, // its order depends on the IDs
		{`pin_queued|pinning`, "ON THE WAY"},
	}
}

// compare compares the transcript with a file in testdata/cli.
func (cl *commandLine) compare(name string) {
	cl.t.Helper()
	got := cl.transcript.String()
	for _, m := range cl.masks() {
		got = regexp.MustCompile(m.pattern).ReplaceAllString(got, m.with)
	}
	file := filepath.Join("testdata", "cli", name+".txt")
	if *updateTranscripts {
		if err := os.WriteFile(file, []byte(got), 0o644); err != nil {
			cl.t.Fatal(err)
		}
	}
	want := testkit.ReadFile(cl.t, file)
	if got != string(want) {
		cl.t.Errorf("%s differs; if it should: go test ./test/itest -run %s -update\n%s", file,
			cl.t.Name(), difference(string(want), got))
	}
}

// difference returns the lines that only one of two texts has.
func difference(want, got string) string {
	a, b := strings.Split(want, "\n"), strings.Split(got, "\n")
	var text strings.Builder
	for _, line := range a {
		if !slices.Contains(b, line) {
			text.WriteString("- " + line + "\n")
		}
	}
	for _, line := range b {
		if !slices.Contains(a, line) {
			text.WriteString("+ " + line + "\n")
		}
	}
	return text.String()
}

// files creates files to add.
func (cl *commandLine) files() {
	cl.t.Helper()
	testkit.WriteTree(cl.t, cl.dir, map[string]string{"site/index.html": "<h1>hello</h1>\n",
		"site/img/dot": "dot\n", "site/.hidden": "hidden\n", "note": "a note\n"})
}

// idCID is InlineCID("inlined"), as the transcripts show it.
const idCID = "bafkqab3jnzwgs3tfmq"

// The commands about pins, from add to pin rm.
func TestCommandLinePins(t *testing.T) {
	c := Start(t)
	u := c.shell()
	u.files()
	u.say("add", "--recursive=false", "site")
	u.say("add", "--recursive", "--name=website", "--wait", "site")
	u.say("add", "-r", "-H", "--cid-version=1", "--wrap", "--no-pin", "site", "note")
	u.sayTo("from a pipe\n", "add", "-q", "--wait", "-")
	u.say("add", "--json", "--wait", "--on=peer1,peer2", "--meta=owner=ann", "--name=note", "note")
	u.say("pin", "add", "--wait", "--name=inlined", "--expire-in=1000h", idCID)
	u.say("pin", "add", "--wait", "--timeout=3s", "--on=peer2", missingCID)
	u.say("pin", "rm", "--wait", "--timeout=30s", missingCID)
	u.say("pin", "ls")
	u.say("pin", "ls", "-q", "--prefix=web")
	u.say("pin", "ls", "--meta=owner=ann")
	u.say("pin", "ls", "--json", idCID)
	u.say("pin", "ls", "--status=pinned", "--prefix=web")
	u.say("pin", "recover", "--wait", idCID)
	u.say("pin", "recover", "--all", "--wait")
	site := strings.TrimSpace(u.must("pin", "ls", "-q", "--prefix=web"))
	u.say("status", site)
	u.say("status", "-q", site)
	u.say("pin", "update", "--unpin", "--wait", site, idCID)
	u.say("pin", "rm", site)
	u.say("pin", "rm", "--json", idCID)
	u.sayTo(idCID+"\nnonsense\n\n"+site+"\n", "pin", "add", "--name=many", "-")
	u.sayTo(u.must("pin", "ls", "-q", "--prefix=many"), "pin", "rm", "--json", "-")
	u.compare("pins")
	u.namesAndOtherForms(t, site)
}

// namesAndOtherForms checks that names, and CIDs in the other version, find the pin of a folder.
func (cl *commandLine) namesAndOtherForms(t *testing.T, v0 string) {
	v1, _ := parse.OtherCIDVersion(cid.MustParse(v0))
	for _, form := range []string{"my site", v1.String(), "https://" + v1.String() + ".ipfs.a.org/"} {
		cl.must("pin", "add", "--name=my site", v0)
		cl.must("pin", "add", "my site") // keeps the name
		cl.must("ls", form)
		for _, command := range [][]string{{"status"}, {"pin", "ls"}, {"pin", "recover"}} {
			if got := cl.must(append(command, "-q", form)...); !strings.HasPrefix(got, v0) {
				t.Errorf("%v %s: got %q, want %s", command, form, got, v0)
			}
		}
	}
	cl.must("pin", "rm", "my site")
	cl.must("pin", "add", "--name=twice", v0, v1.String())
	if got := cl.run("", "pin", "rm", "twice"); got.code != 2 || !strings.Contains(got.stderr, v0) {
		t.Errorf("pin rm of a name with two pins: %+v", got)
	}
	cl.must("pin", "rm", "--wait", "--timeout=30s", v0)
	cl.run(v0+"\n", "pin", "rm", "-") // repeats the request
	if got := cl.run("", "pin", "rm", v0); got.code != 3 ||
		!strings.Contains(got.stderr, v1.String()) {
		t.Errorf("a repeated pin rm: %+v", got)
	}
	if got := cl.must("pin", "ls", "-q", "twice"); got != v1.String()+"\n" {
		t.Errorf("after pin rm of version 0: got %q, want the pin of version 1", got)
	}
}

// The commands about the cluster and its members.
func TestCommandLineCluster(t *testing.T) {
	c := Start(t)
	u := c.shell()
	u.files()
	u.must("add", "-r", "--wait", "site")
	// The output is complete when every peer has applied the pin.
	Eventually(t, 30*time.Second, func() error {
		return contains(u.must("status"), "1 held")
	})
	for _, args := range [][]string{
		{"status"}, {"status", "--json"}, {"status", "-q"}, {"peers", "ls"}, {"peers", "ls", "-q"},
		{"id"}, {"id", "-q"}, {"id", "--json"},
		{"health"}, {"health", "--json"}, {"gc"}, {"gc", "--json", "--local"}, {"verify"},
		{"verify", "--repair", "peer2"}, {"backup", "pins"},
		{"backup", "--state-only", "pins"}, {"restore", "pins"},
		{"restore", "--force", "--json", "pins"}, {"peers", "rm", "nobody"},
	} {
		u.say(args...)
	}
	u.compare("cluster")
	u.sparesOtherFiles()
}

// The commands that repair blocks, remove a member and change the secret.
func TestCommandLineMaintenance(t *testing.T) {
	t.Parallel()
	c := Start(t)
	u := c.shell()
	u.seesRepair(c, c.Peers[1])

	removed := c.Peers[2]
	u.expect(0, "has 2 members left", "peers", "rm", removed.Name)
	c.StopRemoved(removed)
	if got := u.must("peers", "ls"); strings.Contains(got, removed.ID) {
		t.Errorf("a removed peer is still a member: %s", got)
	}
	c.must(nil, contains(removed.log(t), "peers add "+removed.ID))
	u.rotatesSecret(t, c, removed)
	u.findsNewToken(t, c.Peers[0])
}
