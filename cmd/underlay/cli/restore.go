package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"

	"github.com/underlay/underlay/client"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/peer/pins/backup"
)

func restoreCommand(g *globals) *cobra.Command {
	var how client.RestoreOptions
	cmd := &cobra.Command{
		Use:   "restore FILE",
		Short: "Restore pins, keys and settings from a backup",
		Long: "Restore the pins, keys, names and settings of a new cluster from a backup. If the " +
			"cluster already has any, the command changes nothing without --force. The whole file is " +
			"checked before the first change.",
	}
	cmd.Flags().BoolVar(&how.Force, "force", false, "replace the existing pins, keys, names and "+
		"settings")
	cmd.Flags().BoolVar(&how.PinsOnly, "pins-only", false, "restore only the pins")
	return g.command(cmd, func(ctx context.Context, s *session, args []string) error {
		return sendBackup(ctx, s, args[0], how, false)
	})
}

func importCommand(g *globals) *cobra.Command {
	return g.command(&cobra.Command{
		Use:   "import FILE",
		Short: "Import pins from \"ipfs-cluster-service state export\"",
		Long: "Import the pins in a file from \"ipfs-cluster-service state export\". Existing pins " +
			"stay, but take the options of the file if it has them too.",
	}, func(ctx context.Context, s *session, args []string) error {
		return sendBackup(ctx, s, args[0], client.RestoreOptions{}, true)
	})
}

// sendBackup restores a backup or imports an IPFS Cluster export. It refuses a file of the other
// kind, because a restore replaces pins, whereas an import adds to them.
func sendBackup(ctx context.Context, s *session, path string, how client.RestoreOptions,
	stock bool) error {
	file, err := os.Open(path)
	if err != nil {
		return UsageError{err}
	}
	defer file.Close()
	summary, err := backup.Read(file, backup.Visitor{})
	switch {
	case !stock && errors.Is(err, backup.ErrDamaged) && summary.Taken.IsZero():
		return fmt.Errorf("%s is not a backup of underlay, or its first line is damaged; if it is "+
			"compressed or encrypted, unpack it first", path)
	case err != nil:
		return fmt.Errorf("%s: %w", path, err)
	case stock && !summary.Stock:
		return usagef("%s is a backup of underlay; use \"underlay restore\"", path)
	case !stock && summary.Stock:
		return usagef("%s is not a backup of underlay; for an export of IPFS Cluster, use "+
			"\"underlay import\"", path)
	}
	if _, err := file.Seek(0, io.SeekStart); err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	done, err := s.api.Restore(ctx, file, how)
	if err != nil {
		return err
	}
	return s.result(done, "",
		fmt.Sprintf("restored %s, removed %d", human.Plural(done.Pins, "pin"), done.Removed))
}
