package cli

import (
	"os"
	"os/exec"
	"strings"
)

// Name is the program's name in messages.
const Name = "underlay"

// Program returns the command that runs this program in a shell: its name if that is in PATH,
// otherwise its quoted path.
func Program() string {
	exe, err := os.Executable()
	if err != nil {
		return Name
	}
	own, err := os.Stat(exe)
	if err != nil {
		return Name
	}
	if found, err := exec.LookPath(Name); err == nil {
		if other, err := os.Stat(found); err == nil && os.SameFile(own, other) {
			return Name
		}
	}
	return ShellWord(exe)
}

// ShellWord quotes a path if a shell needs that.
func ShellWord(path string) string {
	if strings.ContainsAny(path, " \t'\"\\$&;()<>|*?`#") {
		return ShellQuote(path)
	}
	return path
}

// ShellQuote returns text as one word for a shell.
func ShellQuote(text string) string { return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'" }

// ExpandCommands replaces "underlay" in the commands within a text by the shell command that runs
// this program, so that users can paste them. Commands are recognized in quotes or parentheses,
// after a pipe, or on a line of their own.
func ExpandCommands(program, text string) string {
	if program == "" || program == Name {
		return text
	}
	return strings.NewReplacer(`"`+Name+" ", `"`+program+" ", "\n  "+Name+" ", "\n  "+program+" ",
		"| "+Name+" ", "| "+program+" ", "("+Name+" ", "("+program+" ").Replace(text)
}
