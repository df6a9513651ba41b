// Package backupscli has the commands backup, restore and take-over, and the lines about backups in
// "underlay status".
//
// A snapshot is a backup with content in a destination, and a state file is one without content. A
// job is a backup, a check, a prune or a restore that a peer runs. A destination is the folder or
// bucket that has the snapshots. A plan lists the changes that a restore would make.
package backupscli

import (
	"github.com/spf13/cobra"

	"github.com/underlay/underlay/cli"
)

// Feature returns the commands and the status lines for backups and restores.
func Feature() cli.Feature {
	return cli.Feature{
		AddCommands: func(root *cobra.Command, g *cli.Globals) {
			cli.AddEveryday(root, cli.GroupBackUp, backupCommand(g), restoreCommand(g))
			cli.AddToGroup(root, cli.GroupBackUp, takeOverCommand(g))
		},
		Status:         backupStatus,
		AfterNewSecret: backUpWithNewSecret,
	}
}
