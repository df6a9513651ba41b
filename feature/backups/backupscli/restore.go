package backupscli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"

	"github.com/spf13/cobra"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/client"
	"github.com/underlay/underlay/peer/pins/backup"
)

// restorer sends one request for a restore, or for its dry run. It may be called several times.
type restorer func(context.Context, client.RestoreOptions) (api.Restored, error)

// restoreFlags are the flags of "restore" that apply to every source.
type restoreFlags struct {
	client.RestoreOptions
	yes bool
	// warned reports whether the dry run has printed a warning. If warned is not nil, a dry run
	// precedes the restore even without --force.
	warned func() bool
}

func restoreCommand(g *cli.Globals) *cobra.Command {
	var how restoreFlags
	r := api.BackupRequest{Kind: api.JobRestore}
	cmd := &cobra.Command{
		Use:   "restore [DIRECTORY/|s3://BUCKET/PREFIX|FILE]",
		Short: "Restore a cluster, or one name, bucket or pin, from a backup",
		Long: "Restore the state and the content of a new cluster from the latest snapshot in the " +
			"destination of the setting backup.to, or in another one. A directory must be on the machine " +
			"of a peer. The gateway serves from the destination while the holders fill up.\n\nA file has " +
			"only pins, keys, names and settings, and no content.\n\nIf the cluster is not empty, the " +
			"command changes nothing without --force. The whole state is checked before the first change." +
			"\n\nThe backup of another cluster makes this one a trial, which leaves the original's " +
			"backups, cold stores, names, certificates and CDN alone. A real recovery needs --take-over.",
		Example: "  underlay restore --take-over\n  underlay restore s3://backups/underlay --wait\n" +
			"  underlay restore --bucket photos --snapshot 20261201\n" +
			"  underlay restore --missing --snapshot 20261201",
	}
	how.addTo(cmd)
	cmd.Flags().StringVar(&r.Snapshot, "snapshot", "", "restore the latest snapshot whose `ID` "+
		"begins like this")
	cmd.Flags().BoolVar(&r.Unverified, "unverified", false,
		"restore a snapshot although its authentication is missing or fails")
	cmd.Flags().BoolVar(&r.AllowPublic, "allow-public", false,
		"restore a snapshot although it publishes buckets that have become private since")
	cmd.Flags().BoolVar(&r.Wait, "wait", false,
		"return when all content has its minimum of copies, or fail if it cannot get them")
	return g.WriteCommand(cmd, func(ctx context.Context, s *cli.Session, args []string) error {
		if err := how.check(cmd); err != nil {
			return err
		}
		switch named := cmd.Flag("snapshot").Changed; {
		case named && r.Snapshot == "":
			return cli.Usagef("--snapshot is empty")
		case isDestination(args):
			at, err := backupPlace(ctx, s, args)
			if err != nil {
				return err
			}
			r.BackupPlace = at
			return restoreSnapshot(ctx, s, how, r)
		case named || r.Wait || r.Unverified || r.AllowPublic:
			return cli.Usagef("--snapshot, --wait, --unverified and --allow-public need a destination, "+
				"and %s is no directory here; end the name of a directory on a peer's machine with a slash",
				args[0])
		}
		return sendBackup(ctx, s, args[0], how)
	})
}

func (f *restoreFlags) addTo(cmd *cobra.Command) {
	flags := cmd.Flags()
	flags.BoolVar(&f.Force, "force", false, "replace the existing pins, keys, names and settings")
	flags.BoolVar(&f.TakeOver, "take-over", false,
		"replace the original cluster, which is gone for good, instead of beginning a trial")
	flags.BoolVar(&f.PinsOnly, "pins-only", false, "restore only the pins")
	flags.BoolVar(&f.DryRun, "dry-run", false, "change nothing, and show what would be removed")
	flags.BoolVar(&f.yes, "yes", false, "do not ask for confirmation of --force, or after a warning")
	flags.StringVar(&f.Only.Name, "name", "", "restore only the published name with this `label`")
	flags.StringVar(&f.Only.Bucket, "bucket", "", "restore only the bucket with this `name`")
	flags.StringVar(&f.Only.Pin, "pin", "", "restore only the pin of this `CID`")
	flags.BoolVar(&f.Only.Missing, "missing", false, "restore only the pins that the cluster lacks, "+
		"and remove nothing")
}

// check refuses flags that exclude each other. It also refuses an empty selection, such as an unset
// variable in a script, which would restore everything.
func (f *restoreFlags) check(cmd *cobra.Command) error {
	var set []string
	for _, name := range []string{"name", "bucket", "pin"} {
		if flag := cmd.Flag(name); flag.Changed && flag.Value.String() == "" {
			return cli.Usagef("--%s is empty", name)
		} else if flag.Changed {
			set = append(set, name)
		}
	}
	if f.PinsOnly {
		set = append(set, "pins-only")
	}
	if f.Only.Missing {
		if set = append(set, "missing"); f.Force {
			set = append(set, "force")
		}
	}
	if f.TakeOver {
		set = append(set, "take-over")
	}
	if len(set) > 1 {
		return cli.Usagef("--%s and --%s exclude each other", set[0], set[1])
	}
	return nil
}

// sendBackup restores a state file. It refuses an export of IPFS Cluster, which is for adopt.
func sendBackup(ctx context.Context, s *cli.Session, path string, how restoreFlags) error {
	file, err := os.Open(path)
	if err != nil {
		return cli.UsageError{Err: err}
	}
	defer file.Close()
	summary, err := backup.Read(file, backup.Visitor{})
	switch {
	case errors.Is(err, backup.ErrDamaged) && summary.Taken.IsZero():
		return fmt.Errorf("%s is not a backup of underlay, or its first line is damaged; if it is "+
			"compressed or encrypted, unpack it first", path)
	case err != nil:
		return fmt.Errorf("%s: %w", path, err)
	case summary.Stock:
		return cli.Usagef("%s is not a backup of underlay; for an export of IPFS Cluster, use "+
			"\"underlay adopt\"", path)
	}
	// Seek fails for a pipe, which cannot be read a second time for the restore.
	if _, err := file.Seek(0, io.SeekStart); err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	send := func(ctx context.Context, o client.RestoreOptions) (api.Restored, error) {
		return s.API.Restore(ctx, io.NewSectionReader(file, 0, math.MaxInt64), o)
	}
	return restore(ctx, s, how, send)
}
