package cli

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/human"
)

func backupsCommand(g *globals) *cobra.Command {
	cmd := g.reading(&cobra.Command{
		Use:   "backups [PLACE]",
		Short: "List, check and prune the backups with content",
		Long: "List the snapshots in the destination of the setting backup.to, or in another place: a " +
			"directory on a peer's machine, or s3://BUCKET/PREFIX with the usual AWS variables. Roots are " +
			"pins and trees of files. STATE shows whether a snapshot is complete, as far as the " +
			"destination's listing and earlier findings tell; \"backups check\" reads the content.",
		Example: "  underlay backups\n  underlay backups /mnt/backups/cluster",
	}, listSnapshots)
	check := g.command(&cobra.Command{
		Use:   "check [PLACE]",
		Short: "Read all snapshots and packs, and name what is damaged",
		Long: "Read all snapshots and their packs, and compare every block with its CID. The command " +
			"names damaged and missing files, and the content that is lost with them; it fails if there " +
			"is any, or if the latest snapshot is incomplete. The next backup writes lost blocks " +
			"again, if the cluster has them.",
	}, func(ctx context.Context, s *session, args []string) error {
		at, err := s.backupPlace(ctx, args)
		if err != nil {
			return err
		}
		return s.showJob(ctx, wire.BackupRequest{Kind: wire.JobCheck, BackupPlace: at})
	})
	cmd.AddCommand(check, pruneCommand(g), stopJobCommand(g))
	return cmd
}

func pruneCommand(g *globals) *cobra.Command {
	r := wire.BackupRequest{Kind: wire.JobPrune}
	cmd := &cobra.Command{
		Use:   "prune",
		Short: "Remove expired snapshots, and the packs that only they need",
		Long: "Remove the snapshots that the settings backup.keep_* do not keep, and the packs that " +
			"only they need, or that a failed backup has left. Every backup does this too.",
	}
	cmd.Flags().BoolVar(&r.DryRun, "dry-run", false, "only show what would be removed")
	return g.command(cmd, func(ctx context.Context, s *session, _ []string) error {
		return s.showJob(ctx, r)
	})
}

func stopJobCommand(g *globals) *cobra.Command {
	return g.command(&cobra.Command{
		Use:   "stop",
		Short: "Stop the running backup, check, prune or restore",
		Long: "Stop the running backup, check, prune or restore. If none runs, stop the peers from " +
			"reading the destination after a restore; content that they have not fetched stays missing.",
	}, func(ctx context.Context, s *session, _ []string) error {
		if err := s.api.StopBackupJob(ctx); err != nil {
			return err
		}
		return s.result(struct{}{}, "", "stopped")
	})
}

// backupPlace returns the place in the optional argument of a command.
func (s *session) backupPlace(ctx context.Context, args []string) (at wire.BackupPlace, err error) {
	if len(args) > 0 {
		at.From = absolute(args[0])
	}
	if strings.HasPrefix(at.From, "s3://") {
		at.S3, err = s.s3Access(ctx)
	}
	return at, err
}

func listSnapshots(ctx context.Context, s *session, args []string) error {
	at, err := s.backupPlace(ctx, args)
	if err != nil {
		return err
	}
	found, err := s.api.Snapshots(ctx, at)
	if err == nil && len(found.All) == 0 {
		s.note("%s has no snapshots", printable(found.Place))
	} else if err == nil {
		s.columns("SNAPSHOT", "TAKEN", "ROOTS", "SIZE", "WRITTEN", "STATE")
	}
	for _, one := range found.All {
		s.row(one, one.ID, one.ID, human.Ago(one.Taken, time.Now()), strconv.Itoa(one.Roots),
			human.Size(one.Bytes), human.Size(one.Written), human.Snapshot(one))
	}
	s.endTable()
	if found.OwnDisk != "" {
		s.warn("warning: %s is %s", printable(found.Place), human.OwnDisk(printable(found.OwnDisk)))
	}
	status, statusErr := s.api.Backups(ctx)
	if latest := status.Latest; err == nil && len(args) == 0 && latest != nil {
		s.noteLatest(*latest, status.Place, found)
	}
	s.noteJobs(status)
	return cmp.Or(err, statusErr)
}

// noteLatest says where the cluster's latest snapshot is, if its destination does not list it.
func (s *session) noteLatest(latest wire.Snapshot, place string, found wire.Snapshots) {
	switch {
	case slices.ContainsFunc(found.All, func(one wire.Snapshot) bool { return one.ID == latest.ID }):
	case latest.Error != "":
		s.warn("warning: the cluster's latest snapshot, %s: %s", latest.ID, printable(latest.Error))
	case place != "" && place != found.Place:
		s.note("the cluster's latest snapshot is still the one in %s", printable(place))
	}
}

// noteJobs mentions the work that is running or has failed.
func (s *session) noteJobs(status wire.Backups) {
	if status.Failure != "" {
		s.note("the last backup has failed: %s", printable(status.Failure))
	}
	if status.OldSecret {
		s.note("%s", keepOldSecret)
	}
	if j := status.Job; j != nil && !j.Ended() {
		s.note("a %s runs on %s: %s", j.Kind, printable(j.PeerName), jobProgress(*j))
	} else if j != nil && j.State == wire.JobFailed && j.Kind != wire.JobBackup {
		s.note("the last %s has failed: %s", j.Kind, printable(j.Error))
	}
	for _, f := range status.Filling {
		what := "the holders are filling up"
		if f.Settled() {
			what = "restored"
		}
		s.note("%s from snapshot %s: %s", what, f.Snapshot, fillingText(f))
	}
}
