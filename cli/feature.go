package cli

import (
	"context"

	"github.com/spf13/cobra"

	wire "github.com/underlay/underlay/api"
)

// Feature is the part of the command line that belongs to one feature, or to the core.
type Feature struct {
	// AddCommands adds its commands to the root command, with [AddToGroup].
	AddCommands func(root *cobra.Command, g *Globals)
	// Status returns its part of "underlay status". It cannot fail, because the rest of the status
	// is still useful. It may be nil.
	Status func(context.Context, *Session, wire.Overview) Status
	// AfterNewSecret runs at the end of "underlay secret rotate". It may be nil.
	AfterNewSecret func(context.Context, *Session)
}

// Status is a feature's part of "underlay status".
type Status struct {
	// Content describes the feature's content. It precedes the line about the pins.
	Content StatusSection
	// Availability has sentences to print after the sentence on whether all pins are available.
	Availability []string
	// Protection describes how the feature guards against loss. It follows the lines about room.
	Protection StatusSection
}

// StatusSection is a feature's output at one place of "underlay status".
type StatusSection struct {
	Lines  []string // for people; the first eight columns are for a label
	Fields any      // for --json: a struct whose fields join those of the core, or nil
}
