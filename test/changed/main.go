// Command changed selects the tests that the changes since a commit can affect, for
// `make test-changed`. Uncommitted and untracked files count too.
//
// It selects every package whose tests import a changed package. Tests that run the whole program
// depend on all of it, so it selects only the nearest ones, by the table in [nearest].
//
// It prints words: packages whose tests all run, then "suite=PACKAGE" for the packages below test,
// and "test=NAME" for their selected tests.
package main

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
)

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: changed COMMIT")
		os.Exit(2)
	}
	words, err := run(os.Args[1])
	if err != nil {
		fmt.Fprintln(os.Stderr, "select the tests:", err)
		os.Exit(1)
	}
	fmt.Println(strings.Join(words, " "))
}

func run(base string) ([]string, error) {
	changed, err := output("git", "diff", "--name-only", "--no-renames", "--merge-base", base, "--")
	if err != nil {
		return nil, err
	}
	untracked, err := output("git", "ls-files", "--others", "--exclude-standard")
	if err != nil {
		return nil, err
	}
	list, err := output("go", "list", "-e", "-f", `{{.ImportPath}};{{join .Imports " "}};`+
		`{{join .TestImports " "}} {{join .XTestImports " "}}`, "./...")
	if err != nil {
		return nil, err
	}
	return parseTree(os.DirFS("."), list).selectTests(strings.Fields(changed + untracked))
}

func output(program string, args ...string) (string, error) {
	cmd := exec.Command(program, args...)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s %s: %w", program, args[0], err)
	}
	return string(out), nil
}
