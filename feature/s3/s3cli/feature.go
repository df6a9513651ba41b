// Package s3cli has the command s3, and the lines about buckets in "underlay status".
//
// The kind of a bucket is private or on IPFS. A bucket is exposed if it is more public than its
// owner may think.
package s3cli

import (
	"github.com/spf13/cobra"

	"github.com/underlay/underlay/cli"
)

// Feature returns the commands and the status lines for buckets and S3 keys.
func Feature() cli.Feature {
	return cli.Feature{
		AddCommands: func(root *cobra.Command, g *cli.Globals) {
			cli.AddEveryday(root, cli.GroupStore, s3Command(g))
		},
		Status: s3Status,
	}
}
