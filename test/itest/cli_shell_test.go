package itest

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/test/testkit"
)

// Each shell loads its completion script, and completes commands, flags and names of peers.
func testCommandLineCompletion(t *testing.T, c *Cluster) {
	u := c.shell()
	bin := t.TempDir()
	if err := os.Symlink(u.exe, filepath.Join(bin, "underlay")); err != nil {
		t.Fatal(err)
	}
	for i, v := range u.env {
		if strings.HasPrefix(v, "PATH=") {
			u.env[i] = "PATH=" + bin + ":" + os.Getenv("PATH")
		}
	}
	// The bash script uses a function of the package bash-completion. This is a short version of it.
	const bash = `_get_comp_words_by_ref() { cur=${COMP_WORDS[COMP_CWORD]}; prev=${COMP_WORDS[COMP_CWORD-1]}; words=("${COMP_WORDS[@]}"); cword=$COMP_CWORD; }
__ltrim_colon_completions() { :; }
script=$(underlay completion bash) && eval "$script" || exit 1
complete_line() { COMP_LINE="$*"; COMP_POINT=${#COMP_LINE}; COMP_TYPE=9; COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1)); COMPREPLY=(); __start_underlay; printf '%s\n' "${COMPREPLY[@]}"; }
complete_line underlay pin u; complete_line underlay peers rm pee; complete_line underlay add --cop`
	const zsh = `autoload -Uz compinit && compinit -u -D && source <(underlay completion zsh) || exit 1
print -l ${_comps[underlay]}; underlay __complete pin u; underlay __complete peers rm pee; underlay __complete add --cop`
	const fish = `underlay completion fish | source; or exit 1
complete -C 'underlay pin u'; complete -C 'underlay peers rm pee'; complete -C 'underlay add --cop'`
	for shell, script := range map[string]string{"bash": bash, "zsh": zsh, "fish": fish} {
		t.Run(shell, func(t *testing.T) {
			path, err := exec.LookPath(shell)
			if err != nil {
				t.Skipf("%s is not installed", shell)
			}
			cmd := exec.Command(path, "-c", script)
			cmd.Env, cmd.Dir = u.env, u.dir
			out, err := cmd.CombinedOutput()
			if err != nil {
				t.Fatalf("%v: %s", err, out)
			}
			for _, want := range []string{"update", "peer1", "peer2", "peer3", "--copies"} {
				if !strings.Contains(string(out), want) {
					t.Errorf("%s does not complete %s: %s", shell, want, out)
				}
			}
			if strings.Contains(string(out), "--recursive") {
				t.Errorf("%s completes a flag of another command: %s", shell, out)
			}
		})
	}
	if got := u.must("__complete", "pin", "add", "--on", "peer1,pe"); !strings.Contains(got,
		"peer1,peer2") {
		t.Errorf("completion behind a comma: %s, want peer1,peer2", got)
	}
	cid := strings.TrimSpace(u.must("pin", "add", "-q", "--name=the name", InlineCID("completed")))
	for _, command := range [][]string{{"status"}, {"pin", "rm"}, {"pin", "recover"}} {
		if got := u.must(append(append([]string{"__complete"}, command...), "baf")...); !strings.Contains(
			got, cid+"\tthe name") {
			t.Errorf("completion of a CID for %v: %s, want %s with its name", command, got, cid)
		}
	}
}

// atATerminal runs a command at a terminal of the type term, with typed input. It returns the
// screen, and an error if the command fails.
func (cl *commandLine) atATerminal(term, input, command string) (string, error) {
	cl.t.Helper()
	line := `"$PROGRAM" ` + command
	args := []string{"-qec", line, "/dev/null"}
	if runtime.GOOS != "linux" { // the script of BSD
		args = []string{"-q", "--", "/dev/null", "sh", "-c", line}
	}
	cmd := exec.Command(testkit.Program(cl.t, "script", "bsdutils"), args...)
	cmd.Env, cmd.Dir = append(cl.env, "TERM="+term, "PROGRAM="+cl.exe), cl.dir
	// The pipe stays open, because the script of macOS can pass on its end ahead of the input.
	keyboard, err := cmd.StdinPipe()
	testkit.Must(cl.t, err)
	_, err = keyboard.Write([]byte(input + "\x04")) // Ctrl-D ends an unexpected prompt
	testkit.Must(cl.t, err)
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// On a terminal, add and --wait show progress and remove it at the end.
func testCommandLineAtATerminal(t *testing.T, c *Cluster) {
	u := c.shell()
	file := filepath.Join(u.dir, "large")
	if err := os.WriteFile(file, make([]byte, 30<<20), 0o644); err != nil {
		t.Fatal(err)
	}
	at := func(term, command string) string {
		t.Helper()
		out, err := u.atATerminal(term, "", command)
		if err != nil {
			t.Fatalf("%s: %v: %s", command, err, out)
		}
		return out
	}
	seen := at("xterm", "add --wait large")
	for _, want := range []string{"adding  [", "100%", "30.0 MiB of 30.0 MiB", "\x1b[K", "added Qm"} {
		if !strings.Contains(seen, want) {
			t.Errorf("add on a terminal printed %q, want %q", seen, want)
		}
	}
	if end := seen[strings.LastIndex(seen, "\x1b[K"):]; strings.Contains(end, "[=") {
		t.Errorf("the progress bar stays at the end: %q", end)
	}
	for _, quiet := range []string{at("xterm", "add --wait -q large"), at("xterm", "add --json large"),
		at("dumb", "add large")} {
		if strings.Contains(quiet, "\x1b") {
			t.Errorf("unexpected progress bar: %q", quiet)
		}
	}
}

// `underlay events` prints events live. Another peer continues after any of them.
func testCommandLineEvents(t *testing.T, c *Cluster) {
	u := c.shell()
	cmd := exec.Command(u.exe, "events", "--json", "--type=pinned,unpinned", "--count=2",
		"--timeout=1m")
	cmd.Env, cmd.Dir = u.env, u.dir
	pipe, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	type event struct{ ID, Type, Cid, Name string }
	lines := json.NewDecoder(pipe)
	next := func() (e event) {
		t.Helper()
		if err := lines.Decode(&e); err != nil {
			t.Fatal(err)
		}
		return e
	}
	if e := next(); e.Type != "start" || e.ID == "" {
		t.Errorf("first event: %+v, want start with an ID", e)
	}
	u.must("pin", "add", "--name=seen", idCID)
	first := next()
	if first.Type != "pinned" || first.Cid != idCID || first.Name != "seen" {
		t.Errorf("event of a pin: %+v", first)
	}
	u.must("pin", "rm", idCID)
	if e := next(); e.Type != "unpinned" || e.Cid != idCID {
		t.Errorf("event of an unpin: %+v", e)
	}
	if err := cmd.Wait(); err != nil {
		t.Errorf("events --count=2 ended with %v", err)
	}

	again := u.must("events", "-q", "--since", first.ID, "--count=1", "--type=pinned,unpinned",
		"--api", c.Peers[2].API)
	if again != idCID+"\n" {
		t.Errorf("events of another peer since %s: %q, want %s", first.ID, again, idCID)
	}
	began := time.Now()
	if out := u.run("", "events", "--timeout=3s"); out.code != 0 ||
		time.Since(began) > TimeLimit(20*time.Second) {
		t.Errorf("events --timeout=3s: %+v, want an end with code 0", out)
	}
}
