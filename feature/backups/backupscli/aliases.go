package backupscli

import (
	"context"
	"io"
	"math"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/feature/moves/movescli"
	"github.com/underlay/underlay/internal/folder"
	"github.com/underlay/underlay/peer/pins/backup"
)

// backupsCommand returns the hidden alias of the subcommands of backup.
func backupsCommand(g *cli.Globals) *cobra.Command {
	cmd := listCommand(g)
	cmd.Use, cmd.Hidden = "backups [PLACE]", true
	cmd.AddCommand(checkCommand(g), pruneCommand(g), stopJobCommand(g))
	return cmd
}

// importCommand returns the hidden alias of adopt. Scripts rely on one difference: an export of
// IPFS Cluster replaces the options of existing pins, and the command does not wait for content.
func importCommand(g *cli.Globals) *cobra.Command {
	cmd := movescli.AdoptCommand(g)
	cmd.Use, cmd.Hidden = "import SOURCE...", true
	adopt := cmd.RunE
	sendState := g.WriteCommand(cmd, func(ctx context.Context, s *cli.Session, args []string) error {
		return sendBackup(ctx, s, args[0], restoreFlags{}, true)
	}).RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		hasFlags := false
		cmd.LocalFlags().VisitAll(func(f *pflag.Flag) { hasFlags = hasFlags || f.Changed })
		if len(args) == 1 && !hasFlags && isStateFile(args[0]) {
			return sendState(cmd, args)
		}
		return adopt(cmd, args)
	}
	return cmd
}

// isStateFile reports whether a file is a complete export of IPFS Cluster, or begins like a backup.
func isStateFile(path string) bool {
	file, err := folder.OpenRegular(path)
	if err != nil {
		return false
	}
	defer file.Close()
	if backup.HasHeader(io.NewSectionReader(file, 0, math.MaxInt64)) {
		return true
	}
	_, err = backup.Read(file, backup.Visitor{})
	return err == nil
}
