package main

import (
	"bytes"
	"io/fs"
	"os"
	"path"
	"regexp"
	"strings"
	"testing"
)

// Every command that a message or a page of the console names exists, under its current name and
// with these flags.
func TestCommandsInMessages(t *testing.T) {
	// A command is quoted, in <code>, or on a line of its own.
	named := regexp.MustCompile(`(?:\\"|<code>|\\n *|"  +|(?:return|\+) ")underlay ` +
		`([a-z][a-z0-9-]*(?: -{0,2}[a-z][a-z0-9-]*)*)`)
	continued := regexp.MustCompile(`" ?\+\n\s*"`)
	source, commands := os.DirFS("../.."), 0
	for _, folder := range []string{"cli", "client", "cmd", "config", "consensus", "feature",
		"gateway", "internal", "peer", "proxy"} {
		if err := fs.WalkDir(source, folder, func(file string, _ fs.DirEntry, err error) error {
			if ext := path.Ext(file); err != nil || strings.HasSuffix(file, "_test.go") ||
				ext != ".go" && ext != ".html" && ext != ".js" {
				return err
			}
			text, err := fs.ReadFile(source, file)
			for _, m := range named.FindAllSubmatch(continued.ReplaceAll(text, nil), -1) {
				if commands++; !isCommand(t, string(m[1])) {
					t.Errorf("%s names \"underlay %s\", which is not a current command", file, m[1])
				}
			}
			return err
		}); err != nil {
			t.Fatal(err)
		}
	}
	if commands < 40 {
		t.Errorf("found only %d commands", commands)
	}
	for _, wrong := range []string{"recover", "pin nonsense", "status --nonsense"} {
		if isCommand(t, wrong) {
			t.Errorf("the check accepts %q", wrong)
		}
	}
}

// isCommand compares a command line with the usage that its help prints. Flags lose their values,
// so only their names are checked.
func isCommand(t *testing.T, line string) bool {
	words, flags, _ := strings.Cut(line, " -")
	var out bytes.Buffer
	run(t.Context(), append(strings.Fields(words), "--help"), environment{
		lookup: os.LookupEnv, stdout: &out, stderr: &out})
	usage := regexp.MustCompile(`Usage:\s+underlay ([a-z0-9 -]*[a-z0-9])(.*)`).FindStringSubmatch(
		out.String())
	if usage == nil || !strings.HasPrefix(words+" ", usage[1]+" ") ||
		words != usage[1] && strings.Contains(strings.ToLower(usage[2]), "command") {
		return false
	}
	for flag := range strings.FieldsSeq("-" + flags) {
		if strings.HasPrefix(flag, "-") && flag != "--help" && !strings.Contains(out.String(), flag) {
			return false
		}
	}
	return true
}
