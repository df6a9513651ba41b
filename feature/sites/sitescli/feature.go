// Package sitescli has the commands publish, names, deny and certs.
//
// A site is the file or folder that publish uploads as a version of a name. Its changes are the
// blocks that the name's current version is missing. An adder is IPFS Cluster's importer, which
// splits files into blocks. A rule is a denial. Its canonical form is the text that the peer makes
// of the user's input, such as /ipfs/CID/PATH.
//
// Start reading at publish.go.
package sitescli

import (
	"github.com/spf13/cobra"

	"github.com/underlay/underlay/cli"
)

// Feature returns the commands for published names, the denylist and certificates.
func Feature() cli.Feature {
	return cli.Feature{
		AddCommands: func(root *cobra.Command, g *cli.Globals) {
			cli.AddEveryday(root, cli.GroupPublish, publishCommand(g), namesCommand(g))
			cli.AddToGroup(root, cli.GroupPublish, denyCommand(g), certsCommand(g))
		},
	}
}
