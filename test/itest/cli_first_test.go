package itest

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/test/testkit"
)

// interrupted runs a command, interrupts it while it reads its standard input, and returns its
// output.
func (cl *commandLine) interrupted(args ...string) output {
	cl.t.Helper()
	cmd := exec.Command(cl.exe, args...)
	in, slow := io.Pipe()
	var stdout, stderr bytes.Buffer
	cmd.Env, cmd.Dir, cmd.Stdout, cmd.Stderr = cl.env, cl.dir, &stdout, &stderr
	stdin, err := cmd.StdinPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		cl.t.Fatal(err)
	}
	go func() { _, _ = io.Copy(stdin, in) }()
	chunk := testkit.RandomBytes(1 << 20)
	for range 8 { // more than all buffers together
		if _, err := slow.Write(chunk); err != nil {
			cl.t.Fatal(err)
		}
	}
	if err := cmd.Process.Signal(os.Interrupt); err != nil {
		cl.t.Fatal(err)
	}
	_ = cmd.Wait()
	slow.Close()
	return output{stdout.String(), stderr.String(), cmd.ProcessState.ExitCode()}
}

// An interrupted add prints that nothing was pinned.
func TestInterruptedAdd(t *testing.T) {
	t.Parallel()
	u := startDaemon(t).shell()
	Eventually(t, time.Minute, func() error { return healthy(u) })
	got := u.interrupted("add", "-")
	if got.code != 130 || !strings.Contains(got.stderr, "nothing was pinned") ||
		strings.Contains(got.stderr, "reached") {
		t.Errorf("interrupted add: %+v, want code 130 and a message that nothing was pinned", got)
	}
	if got := u.must("pin", "ls", "-q"); got != "" {
		t.Errorf("pins after an interrupted add: %s, want none", got)
	}
}

// `underlay backup` needs only a target directory. It finds the peer, its certificate and a
// credential by itself.
func TestBackupFindsItsPeer(t *testing.T) {
	t.Parallel()
	to := t.TempDir()
	cert, key, _, _ := newAuthority(t, "unknown").issue("somebody", false)
	u := startDaemon(t, "--api-tls-cert", cert, "--api-tls-key", key, "--api-require-token").shell()
	Eventually(t, time.Minute, func() error { return healthy(u) })
	host, err := os.Hostname()
	if err != nil {
		t.Fatal(err)
	}
	const oldest, older, other = "2001-01-01T000000Z-", "2002-01-01T000000Z-",
		"2001-01-01T000000Z-another.backup"
	for _, name := range []string{oldest + host + ".backup", older + host + ".backup", other} {
		testkit.WriteFile(t, filepath.Join(to, name), "")
	}
	var saved struct{ File string }
	if err := json.Unmarshal([]byte(u.must("backup", "--state-only", "--json", "--token-file=",
		"--keep=2", to)), &saved); err != nil {
		t.Fatal(err)
	}
	want := []string{filepath.Join(to, other), filepath.Join(to, older+host+".backup"), saved.File}
	if left, err := filepath.Glob(filepath.Join(to, "*")); err != nil || !slices.Equal(left, want) {
		t.Errorf("backups after --keep=2: %v, %v; want the latest two and that of the other host", left,
			err)
	}
	u.must("restore", "--force", saved.File)
}

// The commands of a new user's first minutes: add a folder, open it in a browser, list it, get it.
func TestFirstFiveMinutes(t *testing.T) {
	t.Parallel()
	c := Start(t)
	u := c.shell()
	site := filepath.Join(u.dir, "holiday")
	if err := errors.Join(os.Mkdir(site, 0o700),
		os.WriteFile(filepath.Join(site, "index.html"), []byte("<h1>Holiday</h1>"), 0o600)); err != nil {
		t.Fatal(err)
	}
	added := u.run("", "add", "--name=holiday", "holiday")
	_, link, _ := strings.Cut(strings.TrimSpace(added.stderr), "Open it: ")
	resp, err := http.Get(link)
	if err != nil {
		t.Fatalf("%+v: %v", added, err)
	}
	defer resp.Body.Close()
	if page, err := io.ReadAll(resp.Body); err != nil || string(page) != "<h1>Holiday</h1>" {
		t.Errorf("%s serves %q, %v, want the page", link, page, err)
	}
	cid, _, _ := strings.Cut(u.must("ls", "-q"), "\n")
	c.Acked(cid)
	if out := u.must("ls", "holiday"); !strings.Contains(out, "index.html") {
		t.Errorf("ls of the folder: %s, want index.html", out)
	}
	if out := u.must("cat", cid+"/index.html"); out != "<h1>Holiday</h1>" {
		t.Errorf("cat of the page: %s", out)
	}
	u.must("get", "--output=again", "holiday")
	if got, err := os.ReadFile(filepath.Join(u.dir, "again", "index.html")); err != nil ||
		string(got) != "<h1>Holiday</h1>" {
		t.Errorf("page after get: %q, %v", got, err)
	}
	if out := u.run("", "get", "--output=again", "holiday"); out.code != 2 {
		t.Errorf("get over an existing folder: %+v, want code 2", out)
	}
	if out := u.run("", "cat", "nothing"); out.code != 3 {
		t.Errorf("cat of an unknown name: %+v, want code 3", out)
	}
	if out := u.must("version"); !strings.HasPrefix(out, "underlay ") {
		t.Errorf("version prints %q, want underlay and the version", out)
	}
	var id struct {
		Version  string
		Underlay string `json:"underlay_version"`
	}
	if err := json.Unmarshal([]byte(u.must("id", "--json")), &id); err != nil ||
		id.Version != "1.1.6" ||
		id.Underlay != strings.TrimSpace(u.must("version", "-q")) {
		t.Errorf("id --json: %+v, %v, want version 1.1.6 and underlay_version of `underlay version`", id,
			err)
	}
}
