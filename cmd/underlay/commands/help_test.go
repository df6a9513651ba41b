package commands

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/test/testkit"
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

func TestHelpListsEverydayCommandsFirst(t *testing.T) {
	short, _, _ := command(t, nil, "--help")
	all, _, _ := command(t, nil, "help", "--all")
	for name, want := range map[string][2]bool{"add": {true, true}, "adopt": {true, true},
		"gc": {false, true}, "completion": {false, true}, "man": {}} {
		row := "\n  " + name + " "
		if got := [2]bool{strings.Contains(short, row), strings.Contains(all, row)}; got != want {
			t.Errorf("the short and the full help list %s: %v, want %v", name, got, want)
		}
	}
	if !strings.Contains(short, "underlay help --all") {
		t.Errorf("the help does not say how to list the rest:\n%s", short)
	}
}

// A hidden spelling sends the same request as the one in the help.
func TestHiddenSpellings(t *testing.T) {
	requestsOf := func(line string) (requests string) {
		command(t, func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			requests += fmt.Sprintf("%s %s %s\n", r.Method, r.URL, body)
			w.WriteHeader(http.StatusForbidden)
		}, strings.Fields(line)...)
		return requests
	}
	const pin = "pin add bafkqaalb "
	for shown, hidden := range map[string]string{
		pin + "--copies 2-3":     pin + "--replication-min 2 --replication-max 3",
		pin + "--copies default": pin + "--replication 0",
		pin + "--copies all":     pin + "--replication-min -1 --replication-max -1",
	} {
		if got, want := requestsOf(hidden), requestsOf(shown); got != want || want == "" {
			t.Errorf("%s sends %q, but %s sends %q", hidden, got, shown, want)
		}
	}
	if got := requestsOf(pin + "--copies 2 --replication 3"); got != "" {
		t.Errorf("both spellings together send %q", got)
	}
}

// An unknown command sends nothing, and its error names the intended one, whatever flags follow.
func TestSuggestedCommands(t *testing.T) {
	for line, meant := range map[string]string{
		"backups": "backup ls", "backups prune --dry-run": "backup prune", "import pins": "adopt",
		"backups check": "backup check", "backups stop": "backup stop",
		"import --dry-run /mnt/kubo": "adopt", "names log shop": "names history",
		"recover bafkqaalb": "pin recover", "statsu": "status",
	} {
		_, stderr, code := command(t, func(_ http.ResponseWriter, r *http.Request) {
			t.Errorf("%s: unexpected %s %s", line, r.Method, r.URL.Path)
		}, strings.Fields(line)...)
		_, suggested, _ := strings.Cut(stderr, "did you mean")
		if code != cli.ExitUsage || !strings.Contains(suggested, `"underlay `+meant+`"`) {
			t.Errorf("%s: exit code %d, %q, want the suggestion %q", line, code, stderr, meant)
		}
	}
}

// A subcommand in the place of a file is refused, in a script too.
func TestSubcommandAsArgument(t *testing.T) {
	t.Chdir(testkit.TempTree(t, map[string]string{"snapshots/a": ""}))
	rows := map[string]string{
		"backup list": "backup ls", "backup status": "backup ls", "backup verify": "backup check",
		"backup now": "backup", "backup chekc": "backup check", "backup -q cancel": "backup stop",
		"backup backups": "", "backup check now": "backup check --help",
		"diag list": "diag --help", "export status": "export --help", "adopt stop": "adopt --help",
		"restore list": "restore --help", "backup ./list": "", "backup nightly": "", "backup -": "",
		"backup snapshots": "", "cat list": "",
	}
	root := &cobra.Command{Use: "underlay"}
	cli.Complete(root, cli.Environment{}, All()...)
	allCommands(root, func(cmd *cobra.Command) {
		if path, ok := strings.CutPrefix(cmd.CommandPath(), "underlay "); ok && cmd.HasSubCommands() {
			rows[path+" help"] = path + " --help"
		}
	})
	for line, meant := range rows {
		_, stderr, code := command(t, http.NotFound, strings.Fields(line)...)
		if meant == "" && strings.Contains(stderr, "did you mean") ||
			meant != "" && (code != cli.ExitUsage || !strings.Contains(stderr, `"underlay `+meant+`"`)) {
			t.Errorf("%s: exit code %d, %q, want the suggestion %q", line, code, stderr, meant)
		}
	}
}
