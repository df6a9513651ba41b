// Package movescli has the commands adopt, export and moves.
//
// A move is an adoption or an export that a peer runs. A place is a folder on that peer's machine,
// or the URL of a bucket.
package movescli

import (
	"github.com/spf13/cobra"

	"github.com/underlay/underlay/cli"
)

// Feature returns the commands for adoptions and exports.
func Feature() cli.Feature {
	return cli.Feature{
		AddCommands: func(root *cobra.Command, g *cli.Globals) {
			cli.AddToGroup(root, cli.GroupRepair, adoptCommand(g), exportCommand(g), movesCommand(g))
		},
	}
}
