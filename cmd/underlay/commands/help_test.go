package commands

import (
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/underlay/underlay/cli"
)

// allCommands calls f with a command and its subcommands.
func allCommands(cmd *cobra.Command, f func(*cobra.Command)) {
	f(cmd)
	for _, sub := range cmd.Commands() {
		allCommands(sub, f)
	}
}

// A mistyped command or flag is a usage error with a suggestion.
func TestDidYouMean(t *testing.T) {
	for args, want := range map[string]string{
		"stauts":               `"underlay status"`,
		"backp x":              `"underlay backup"`,
		"remove x":             `"underlay pin rm"`,
		"pin list":             `"underlay pin ls"`,
		"pin lst":              `"underlay pin ls"`,
		"add --nmae=a x":       "--name?",
		"pin add --waits x":    "--wait?",
		"status --qiet":        "--quiet?",
		"status --nonsense=12": "underlay status --help",
		"xyzzy":                "underlay --help",
	} {
		_, stderr, code := command(t, nil, strings.Fields(args)...)
		if code != cli.ExitUsage || !strings.Contains(stderr, want) {
			t.Errorf("%s: exit code %d, %q, want %s", args, code, stderr, want)
		}
	}
}

// The help of every command fits a terminal of 80 columns.
func TestHelpFitsTheTerminal(t *testing.T) {
	root := &cobra.Command{Use: "underlay"}
	cli.Complete(root, cli.Environment{}, All()...)
	allCommands(root, func(cmd *cobra.Command) {
		var text strings.Builder
		cmd.SetOut(&text)
		cmd.HelpFunc()(cmd, nil)
		for line := range strings.Lines(text.String()) {
			if utf8.RuneCountInString(strings.TrimSuffix(line, "\n")) > 80 {
				t.Errorf("%s: %s", cmd.CommandPath(), line)
			}
		}
	})
}
