package main

import (
	"bytes"
	"strings"
	"testing"
	"unicode/utf8"
)

// Help texts are at most 80 columns wide. The one of daemon fits one screen.
func TestHelpOfPeersFitsTheTerminal(t *testing.T) {
	for _, args := range []string{"help", "daemon --help", "dev --help", "config --help",
		"recover-majority --help", "aws --help", "aws put --help", "version --help"} {
		var out bytes.Buffer
		if code := run(t.Context(), strings.Fields(args), environment{
			lookup: func(string) (string, bool) { return "", false }, stdout: &out, stderr: &out,
		}); code != 0 {
			t.Errorf("%s: exit code %d: %s", args, code, &out)
		}
		for line := range strings.Lines(out.String()) {
			if utf8.RuneCountInString(strings.TrimSuffix(line, "\n")) > 80 {
				t.Errorf("%s: %s", args, line)
			}
		}
		if args == "daemon --help" && strings.Count(out.String(), "\n") > 40 {
			t.Errorf("%s does not fit a screen:\n%s", args, &out)
		}
	}
}
