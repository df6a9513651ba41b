package main

import (
	"context"
	"fmt"
	"io"
	"os/exec"
	"strings"
	"testing"
)

// events returns lines of `go test -json` for package p. Each argument is "action test output".
func events(lines ...string) string {
	var all strings.Builder
	for _, line := range lines {
		parts := append(strings.SplitN(line, " ", 3), "", "")
		fmt.Fprintf(&all, `{"Action":%q,"Package":"p","Test":%q,"Output":%q}`+"\n",
			parts[0], parts[1], parts[2]+"\n")
	}
	return all.String()
}

// printing returns a command that prints a text, and ends with an exit code.
func printing(text string, exit int) *exec.Cmd {
	cmd := exec.Command("sh", "-c", fmt.Sprint("cat; exit ", exit))
	cmd.Stdin = strings.NewReader(text)
	return cmd
}

// run runs a command as the only lane.
func run(cmd *exec.Cmd, out io.Writer) bool {
	c := check{width: 1, report: newReport(out), command: func(string) *exec.Cmd { return cmd }}
	return c.run(context.Background(), []string{"lane"})
}

func TestReport(t *testing.T) {
	for _, c := range []struct {
		name, input   string
		exit          int
		shows, totals string
	}{
		{"passed", events("run TestA", "output TestA hidden", "pass TestA/sub", "pass TestA", "pass"),
			0, "ok p", "PASS: 1 tests passed, 0 failed, 0 skipped"},
		{"skipped", events("run TestA", "output TestA a_test.go:9: needs nginx", "skip TestA", "pass"),
			0, "skipped p TestA: needs nginx", "PASS: 0 tests passed, 0 failed, 1 skipped"},
		{"skipped subtest", events("run TestA", "output TestA/a a_test.go:9: needs curl",
			"output TestA/b a_test.go:5: hidden", "skip TestA/a", "pass TestA/b", "pass TestA", "pass"),
			0, "skipped p TestA/a: needs curl", "PASS: 1 tests passed, 0 failed, 1 skipped"},
		{"failed subtest", events("run TestA", "output TestA/sub got 1", "fail TestA/sub", "fail TestA",
			"output TestB hidden", "pass TestB", "fail"),
			1, "got 1", "FAIL (p TestA): 1 tests passed, 1 failed"},
		{"failure with exit code 0", events("run TestA", "fail TestA"),
			0, "FAIL p TestA", "FAIL (p TestA): 0 tests passed, 1 failed"},
		{"timeout", events("run TestA", "output TestA panic: test timed out", "fail"),
			1, "test timed out", "FAIL (p TestA): 0 tests passed, 1 failed"},
		{"build error", events("build-output  undefined: x", "fail"),
			1, "undefined: x", "FAIL (p): 0 tests passed, 1 failed"},
		{"failed linter", "not formatted: a.go",
			2, "not formatted: a.go", "FAIL (see above: lane: exit status 2): 0 tests passed"},
	} {
		t.Run(c.name, func(t *testing.T) {
			var out strings.Builder
			passed := run(printing(c.input, c.exit), &out)
			lines := strings.Split(strings.TrimSpace(out.String()), "\n")
			if passed != strings.HasPrefix(c.totals, "PASS") || !strings.Contains(out.String(), c.shows) ||
				strings.Contains(out.String(), "hidden") ||
				!strings.HasPrefix(lines[len(lines)-1], c.totals) {
				t.Errorf("passed: %t; output:\n%swant %q, and at the end %q", passed, &out, c.shows, c.totals)
			}
		})
	}
}

// TestErrorsAreRepeated runs the real go command, because it marks the lines of errors.
func TestErrorsAreRepeated(t *testing.T) {
	cmd := exec.Command("go", "test", "-json", "-vet=off", "./testdata/failing")
	var out strings.Builder
	passed := run(cmd, &out)
	_, end, _ := strings.Cut(out.String(),
		"first errors of test/runner/testdata/failing TestFails:\n")
	if passed || !strings.Contains(end, "got 1") || !strings.Contains(end, "want 2") ||
		strings.Contains(end, "a log") || strings.Count(end, "\n") != repeatedLines+1 {
		t.Errorf("passed: %t; output:\n%swant %d lines of errors above the totals", passed, &out,
			repeatedLines)
	}
}
