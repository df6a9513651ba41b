// Package movescli has the commands adopt, export and moves.
//
// A move is an adoption or an export that a peer runs. An adoption takes over content from
// elsewhere, such as a kubo repository. A list is a text that names the CIDs or CAR files to adopt.
// A place is a folder on the machine of the peer that runs the move, or the URL of a bucket.
package movescli

import (
	"github.com/spf13/cobra"

	"github.com/underlay/underlay/cli"
)

// Feature returns the commands for adoptions and exports.
func Feature() cli.Feature {
	return cli.Feature{
		AddCommands: func(root *cobra.Command, g *cli.Globals) {
			cli.AddEveryday(root, cli.GroupMove, adoptCommand(g), exportCommand(g))
			cli.AddToGroup(root, cli.GroupMove, movesCommand(g))
		},
	}
}
