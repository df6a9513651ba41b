package cli

import (
	"cmp"
	"os"
	"regexp"
	"strings"

	"github.com/spf13/cobra"
)

// takesPlace matches the usage line of a command whose first argument is a file or a folder.
var takesPlace = regexp.MustCompile(`^\S+ \[?(FILE|FOLDER|DIRECTORY|PLACE|SOURCE\.\.\.)`)

// checkPlace refuses a subcommand in the place of a file, as in "backup list".
func checkPlace(cmd *cobra.Command, args []string) error {
	if len(args) == 0 || !takesPlace.MatchString(cmd.Use) || strings.ContainsAny(args[0], "./") {
		return nil
	}
	word := args[0]
	meant := commandMeant(cmd, word)
	// An existing file does not count, because the same mistake may have created it.
	if info, err := os.Stat(word); meant == "" || err == nil && info.IsDir() {
		return nil
	}
	return Usagef("there is no command \"%s %s\"; did you mean %q? For a file or folder, "+
		"write ./%[2]s", cmd.CommandPath(), word, meant)
}

// commandMeant returns the command line to suggest for a word after cmd, or "" if the word does not
// look like a subcommand.
func commandMeant(cmd *cobra.Command, word string) string {
	usual := usualVerb(word)
	if sub := closestCommand(cmd, cmp.Or(usual, word)); sub != nil {
		return sub.CommandPath()
	}
	switch {
	case usual == "":
		return ""
	case usual == "now" && cmd.HasSubCommands():
		return cmd.CommandPath()
	}
	return cmd.CommandPath() + " --help"
}

// usualVerb maps the words that people try as subcommands to one spelling each, and others to "".
func usualVerb(word string) string {
	switch strings.ToLower(word) {
	case "ls", "list", "status", "show", "info", "snapshots":
		return "ls"
	case "check", "verify":
		return "check"
	case "stop", "cancel", "abort":
		return "stop"
	case "now", "run", "start", "create":
		return "now"
	case "help", "restore", "rm", "remove", "delete":
		return "help"
	}
	return ""
}
