package main

import (
	"flag"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/underlay/underlay/test/docs"
)

var update = flag.Bool("update", false, "write docs/reference/commands.md")

var (
	// listedCommand matches a row in a list of commands, with its name and its wrapped summary.
	listedCommand = regexp.MustCompile(`(?m)^  ([a-z][\w-]*)  +(.+(?:\n   .+)*)`)
	helpFlag      = regexp.MustCompile(`\n  -h, --help .*`)
	// literal matches the words of a description that Markdown must show as code: a quoted command,
	// a flag, and a word with a character that is special in Markdown or shows a path.
	literal = regexp.MustCompile(
		`"(?:underlay|ipfs|backup)\s[^"]+"|\B--[a-z][\w=-]*|[\w.:~-]*[_*</][\w.:/*<>-]*[\w*/>]`)
)

// The reference of commands has the help that the program prints.
func TestCommandsPage(t *testing.T) {
	page := &commandsPage{t: t}
	_, status := page.help("underlay status")
	for _, section := range status {
		if flags, ok := strings.CutPrefix(section, "Common flags:\n"); ok {
			fmt.Fprintf(page, "\n## Common flags\n\nAll commands that use a peer take these flags:\n\n"+
				"```text\n%s\n```\n", flags)
		}
	}
	_, root := page.help("underlay help --all")
	for _, section := range root {
		if title, _, _ := strings.Cut(section, ":\n"); listedCommand.MatchString(section) {
			fmt.Fprintf(page, "\n## %s\n", title)
			page.writeCommands("underlay", section)
		}
	}
	docs.Generated(t, "../../docs/reference/commands.md", page.String(), *update,
		"go test ./cmd/underlay -run TestCommandsPage -update")
}

// commandsPage turns the help of commands into Markdown.
type commandsPage struct {
	strings.Builder
	t *testing.T
}

// help returns the description of a command, and the sections that follow it. The command runs
// without any environment variable.
func (p *commandsPage) help(command string) (description string, sections []string) {
	args := strings.Fields(command)[1:]
	if args[0] != "help" {
		args = append(args, "--help")
	}
	var out strings.Builder
	code := run(p.t.Context(), args, environment{
		lookup: func(string) (string, bool) { return "", false }, stdout: &out, stderr: &out})
	description, rest, found := strings.Cut(out.String(), "\n\nUsage:\n")
	if code != 0 || !found {
		p.t.Fatalf("%s: exit code %d: %s", command, code, &out)
	}
	return description, strings.Split("Usage:\n"+strings.TrimRight(rest, "\n"), "\n\n")
}

// writeCommands writes a table of the commands in a list of parent's help, and then their help.
func (p *commandsPage) writeCommands(parent, list string) {
	rows := listedCommand.FindAllStringSubmatch(list, -1)
	p.WriteString("\n| command | purpose |\n|---|---|\n")
	for _, row := range rows {
		fmt.Fprintf(p, "| [`%s`](#%s) | %s |\n", row[1], strings.ReplaceAll(parent+" "+row[1], " ", "-"),
			markdown(strings.Join(strings.Fields(row[2]), " ")))
	}
	for _, row := range rows {
		p.writeCommand(parent + " " + row[1])
	}
}

// writeCommand writes the help of a command and of its subcommands.
func (p *commandsPage) writeCommand(command string) {
	description, sections := p.help(command)
	var verbatim []string
	subcommands := ""
	fmt.Fprintf(p, "\n##%s %s\n", strings.Repeat("#", strings.Count(command, " ")), command)
	if strings.HasPrefix(command, "underlay completion ") { // cobra mixes text and shell commands
		verbatim = append(verbatim, description)
	} else {
		fmt.Fprintf(p, "\n%s\n", markdown(description))
	}
	for _, section := range sections {
		section = helpFlag.ReplaceAllString(section, "")
		switch title, body, _ := strings.Cut(section, "\n"); {
		case title == "Commands:":
			subcommands = body
		case title == "More flags:" && command == "underlay config":
			p.WriteString("\nEach [setting](settings.md) is a flag of this command too.\n")
		case title == "Flags:" && body == "", title == "Common flags:":
		case strings.HasSuffix(title, "describes a command."):
		default:
			verbatim = append(verbatim, section)
		}
	}
	fmt.Fprintf(p, "\n```text\n%s\n```\n", strings.Join(verbatim, "\n\n"))
	if subcommands != "" {
		p.writeCommands(command, subcommands)
	}
}

// markdown marks the literals in a description as code.
func markdown(description string) string {
	return literal.ReplaceAllStringFunc(description, func(word string) string {
		return "`" + strings.ReplaceAll(strings.Trim(word, `"`), "\n", " ") + "`"
	})
}
