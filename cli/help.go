package cli

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// helpWidth is the usual width of a terminal.
const helpWidth = 80

// The keys of cobra annotations that control a command's help.
const (
	usesPeer   = "uses a peer" // marks a command whose help lists the global flags
	everyday   = "everyday"    // marks a command that the short help lists
	mainFlags  = "main flags"  // the comma-separated flags that the help lists first
	otherFlags = "other flags" // a text that the help shows instead of the remaining flags
)

func annotate(cmd *cobra.Command, name, value string) {
	if cmd.Annotations == nil {
		cmd.Annotations = make(map[string]string)
	}
	cmd.Annotations[name] = value
}

// SetMainFlags makes the help of a command list the named flags first. If the text in others is not
// empty, the help shows it instead of the remaining flags.
func SetMainFlags(cmd *cobra.Command, others string, names ...string) {
	annotate(cmd, mainFlags, strings.Join(names, ","))
	annotate(cmd, otherFlags, others)
}

// installHelp replaces cobra's help for root and all its subcommands.
func installHelp(root *cobra.Command) {
	root.InitDefaultHelpCmd()
	help, _, _ := root.Find([]string{"help"}) // it exists now
	all := help.Flags().Bool("all", false, "list all commands, not only the everyday ones")
	root.SetHelpFunc(func(cmd *cobra.Command, _ []string) {
		showHelp(cmd.OutOrStdout(), cmd, *all || cmd != root)
	})
}

// showHelp prints the help of a command, with all its subcommands or only the everyday ones.
func showHelp(w io.Writer, cmd *cobra.Command, all bool) {
	fmt.Fprintf(w, "%s\n\nUsage:\n  %s\n", wrap(description(cmd), ""), usageLine(cmd))
	if cmd.HasExample() {
		fmt.Fprintf(w, "\nExamples:\n%s\n", cmd.Example)
	}
	if cmd.HasAvailableSubCommands() {
		showCommands(w, cmd, all)
	}
	showFlags(w, cmd)
	if cmd.HasAvailableSubCommands() {
		fmt.Fprintf(w, "\n\"%s COMMAND --help\" describes a command.\n", cmd.CommandPath())
	}
}

func description(cmd *cobra.Command) string { return cmp.Or(cmd.Long, cmd.Short+".") }

func usageLine(cmd *cobra.Command) string {
	switch withCommand := cmd.CommandPath() + " COMMAND"; {
	case isGroup(cmd):
		return withCommand
	case cmd.HasAvailableSubCommands():
		return cmd.UseLine() + "\n  " + withCommand
	}
	return cmd.UseLine()
}

// isGroup reports whether a command does nothing without a subcommand.
func isGroup(cmd *cobra.Command) bool {
	return cmd.HasAvailableSubCommands() && cmd.Annotations[usesPeer] == ""
}

// showFlags prints a command's flags: first those named in SetMainFlags, and last the global ones.
func showFlags(w io.Writer, cmd *cobra.Command) {
	first, others := splitFlags(cmd)
	title := "Flags"
	for _, set := range []*pflag.FlagSet{first, others} {
		if !set.HasAvailableFlags() {
			continue
		}
		if where := cmd.Annotations[otherFlags]; set == others && where != "" {
			fmt.Fprintf(w, "\n%s\n", wrap(where, ""))
			continue
		}
		fmt.Fprintf(w, "\n%s:\n%s", title, describeFlags(set))
		title = "More flags"
	}
	if cmd.HasAvailableInheritedFlags() && cmd.Annotations[usesPeer] != "" {
		fmt.Fprintf(w, "\nCommon flags:\n%s", describeFlags(cmd.InheritedFlags()))
	}
}

// flagColumn is the column in which the descriptions of flags begin.
const flagColumn = 24

// describeFlags returns a paragraph for each flag. A name too long for its column gets its own
// line.
func describeFlags(flags *pflag.FlagSet) string {
	var text strings.Builder
	flags.VisitAll(func(f *pflag.Flag) {
		if f.Hidden {
			return
		}
		value, usage := pflag.UnquoteUsage(f)
		name := "      --" + f.Name
		if f.Shorthand != "" {
			name = "  -" + f.Shorthand + ", --" + f.Name
		}
		if value != "" {
			name += " " + value
		}
		if def := strings.Trim(f.DefValue, "[]"); !slices.Contains([]string{"", "0", "0s", "false"},
			def) {
			usage += " (default " + strings.ReplaceAll(def, ",", ", ") + ")"
		}
		lines := wrap(usage, strings.Repeat(" ", flagColumn))
		if len(name) < flagColumn {
			lines = name + lines[len(name):]
		} else {
			lines = name + "\n" + lines
		}
		text.WriteString(lines + "\n")
	})
	return text.String()
}

func splitFlags(cmd *cobra.Command) (first, others *pflag.FlagSet) {
	first = pflag.NewFlagSet("", pflag.ContinueOnError)
	others = pflag.NewFlagSet("", pflag.ContinueOnError)
	first.SortFlags = false
	names := strings.Split(cmd.Annotations[mainFlags], ",")
	for _, name := range names {
		// --help and --version may be missing, because cobra adds them only when a command runs.
		if f := cmd.Flags().Lookup(name); f != nil {
			first.AddFlag(f)
		}
	}
	cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
		if !slices.Contains(names, f.Name) {
			others.AddFlag(f)
		}
	})
	return first, others
}

// Wrap breaks paragraphs into lines of at most width columns. It never splits a word, and leaves
// paragraphs unchanged if they are already indented.
func Wrap(text string, width int) string { return wrapTo(width, text, "") }

// wrap is like Wrap for the help, and begins each line with an indent.
func wrap(text, indent string) string { return wrapTo(helpWidth, text, indent) }

func wrapTo(width int, text, indent string) string {
	var lines []string
	for paragraph := range strings.SplitSeq(text, "\n\n") {
		if len(lines) > 0 {
			lines = append(lines, "")
		}
		if strings.HasPrefix(paragraph, " ") {
			lines = append(lines, paragraph)
			continue
		}
		line := indent
		for word := range strings.FieldsSeq(paragraph) {
			if line != indent && utf8.RuneCountInString(line+" "+word) > width {
				lines = append(lines, line)
				line = indent
			}
			if line != indent {
				line += " "
			}
			line += word
		}
		lines = append(lines, line)
	}
	return strings.Join(lines, "\n")
}
