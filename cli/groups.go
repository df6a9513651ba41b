package cli

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// The tasks by which the help groups the commands.
const (
	GroupRun     = "run"
	GroupStore   = "store"
	GroupPublish = "publish"
	GroupAccess  = "access"
	GroupBackUp  = "back up"
	GroupMove    = "move"
	GroupRepair  = "repair"
)

func groups() []*cobra.Group {
	return []*cobra.Group{
		{ID: GroupRun, Title: "Run and grow a cluster:"},
		{ID: GroupStore, Title: "Store and read content:"},
		{ID: GroupPublish, Title: "Publish a website:"},
		{ID: GroupAccess, Title: "Give access:"},
		{ID: GroupBackUp, Title: "Back up and restore:"},
		{ID: GroupMove, Title: "Move in or out:"},
		{ID: GroupRepair, Title: "Inspect and repair:"},
	}
}

// AddToGroup adds commands to root, under one of the headings of "underlay help --all".
func AddToGroup(root *cobra.Command, group string, commands ...*cobra.Command) {
	for _, cmd := range commands {
		cmd.GroupID = group
		root.AddCommand(cmd)
	}
}

// AddEveryday is AddToGroup for the few commands that "underlay --help" shows too.
func AddEveryday(root *cobra.Command, group string, commands ...*cobra.Command) {
	for _, cmd := range commands {
		annotate(cmd, everyday, "yes")
	}
	AddToGroup(root, group, commands...)
}

// showCommands lists the subcommands by group: all of them, or only the everyday ones.
func showCommands(w io.Writer, cmd *cobra.Command, all bool) {
	var shown []*cobra.Command
	width := 0
	for _, sub := range cmd.Commands() {
		if sub.IsAvailableCommand() && (all || sub.Annotations[everyday] != "") {
			shown = append(shown, sub)
			width = max(width, len(sub.Name()))
		}
	}
	ungrouped := &cobra.Group{Title: "Commands:"}
	if len(cmd.Groups()) > 0 {
		ungrouped.Title = "Other:"
	}
	for _, group := range append(slices.Clip(cmd.Groups()), ungrouped) {
		heading := "\n" + group.Title + "\n"
		for _, sub := range shown {
			if sub.GroupID == group.ID {
				name := fmt.Sprintf("  %-*s  ", width, sub.Name())
				text := strings.TrimLeft(wrap(sub.Short, strings.Repeat(" ", len(name))), " ")
				fmt.Fprintln(w, heading+name+text)
				heading = ""
			}
		}
	}
	if !all {
		fmt.Fprintln(w, "\nThese are the everyday commands. \"underlay help --all\" lists all.")
	}
}
