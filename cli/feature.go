package cli

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/underlay/underlay/api"
)

// Feature is the part of the command line that belongs to one feature, or to the core.
type Feature struct {
	// AddCommands adds the feature's commands to the root command, with [AddToGroup].
	AddCommands func(root *cobra.Command, g *Globals)
	// Status returns the feature's part of "underlay status". It returns no error, because the rest of
	// the status is still useful. The function may be nil.
	Status func(context.Context, *Session, api.Overview) Status
	// AfterNewSecret runs at the end of "underlay secret rotate". It may be nil.
	AfterNewSecret func(context.Context, *Session)
}

// Status is a feature's part of "underlay status".
type Status struct {
	// Content describes the feature's content. It is printed before the status line about pins.
	Content StatusSection
	// Availability has extra sentences for "underlay status". They follow the line that says whether
	// all pins are available.
	Availability []string
	// Protection describes how the feature guards against data loss. It is printed after the status
	// lines about free space.
	Protection StatusSection
}

// StatusSection is a feature's output at one place of "underlay status".
type StatusSection struct {
	Lines  []string // the text output; the first eight columns of a line are for its label
	Fields any      // a struct whose fields are added to the output of --json, or nil
}
