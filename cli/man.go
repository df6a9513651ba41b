package cli

import (
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// manCommand returns the hidden command that prints the manual page, for building OS packages.
func manCommand(g *Globals) *cobra.Command {
	return &cobra.Command{
		Use: "man", Hidden: true,
		Short: "Print the manual page",
		RunE: func(cmd *cobra.Command, _ []string) error {
			out := &errWriter{w: g.env.Stdout}
			writeManual(out, cmd.Root())
			return out.err
		},
	}
}

func writeManual(w io.Writer, root *cobra.Command) {
	fmt.Fprintf(w, ".TH UNDERLAY 1 \"\" \"underlay %s\"\n.SH NAME\nunderlay \\- %s\n",
		roff(root.Version), roff(root.Short))
	fmt.Fprintf(w, ".SH SYNOPSIS\n.B underlay\n.I COMMAND\n[\\fIFLAG\\fR...] [\\fIARGUMENT\\fR...]\n")
	fmt.Fprint(w, ".SH DESCRIPTION\n")
	writeText(w, root.Long)
	fmt.Fprint(w, ".SH COMMANDS\n")
	writeCommands(w, root)
	fmt.Fprint(w, ".SH COMMON FLAGS\n")
	writeFlags(w, root.PersistentFlags())
}

func writeCommands(w io.Writer, parent *cobra.Command) {
	for _, cmd := range parent.Commands() {
		if !cmd.IsAvailableCommand() {
			continue
		}
		if isGroup(cmd) {
			writeCommands(w, cmd)
			continue
		}
		fmt.Fprintf(w, ".SS %s\n", roff(cmd.CommandPath()+strings.TrimPrefix(cmd.Use, cmd.Name())))
		writeText(w, description(cmd))
		if where := cmd.Annotations[otherFlags]; where != "" {
			first, _ := splitFlags(cmd)
			writeFlags(w, first)
			writeText(w, where)
		} else {
			writeFlags(w, cmd.LocalNonPersistentFlags())
		}
		if cmd.Example != "" {
			fmt.Fprintf(w, ".PP\n.nf\n%s\n.fi\n", roff(cmd.Example))
		}
		writeCommands(w, cmd)
	}
}

// writeText writes paragraphs in roff format. Indented paragraphs keep their line breaks.
func writeText(w io.Writer, text string) {
	for paragraph := range strings.SplitSeq(text, "\n\n") {
		if strings.HasPrefix(paragraph, " ") {
			fmt.Fprintf(w, ".PP\n.nf\n%s\n.fi\n", roff(paragraph))
			continue
		}
		fmt.Fprintf(w, ".PP\n%s\n", roff(paragraph))
	}
}

func writeFlags(w io.Writer, flags *pflag.FlagSet) {
	flags.VisitAll(func(f *pflag.Flag) {
		if f.Hidden || f.Name == "help" {
			return
		}
		value, usage := pflag.UnquoteUsage(f)
		name := "--" + f.Name
		if f.Shorthand != "" {
			name = "-" + f.Shorthand + ", " + name
		}
		fmt.Fprintf(w, ".TP\n\\fB%s\\fR %s\n%s\n", roff(name), roff(value), roff(usage))
	})
}

// roff escapes text for roff.
func roff(text string) string {
	text = strings.NewReplacer(`\`, `\e`, "-", `\-`, "\n.", "\n\\&.", "\n'", "\n\\&'").Replace(text)
	if strings.HasPrefix(text, ".") || strings.HasPrefix(text, "'") {
		return `\&` + text
	}
	return text
}
