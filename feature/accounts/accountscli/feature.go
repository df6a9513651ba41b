// Package accountscli has the commands token, user, account and gateway.
//
// A credential, or grant, is a token, a user or an S3 key. [Credentials] has the commands that all
// three kinds share.
package accountscli

import (
	"github.com/spf13/cobra"

	"github.com/underlay/underlay/cli"
)

// Feature returns the commands for tokens, users, accounts and gateway keys.
func Feature() cli.Feature {
	return cli.Feature{
		AddCommands: func(root *cobra.Command, g *cli.Globals) {
			cli.AddEveryday(root, cli.GroupAccess, tokenCommand(g), userCommand(g))
			cli.AddToGroup(root, cli.GroupAccess, accountCommand(g), gatewayCommand(g))
		},
	}
}
