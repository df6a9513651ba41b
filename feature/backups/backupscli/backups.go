package backupscli

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/feature/moves/movescli"
	"github.com/underlay/underlay/internal/human"
)

func listCommand(g *cli.Globals) *cobra.Command {
	return g.ReadCommand(&cobra.Command{
		Use:        "ls [PLACE]",
		SuggestFor: []string{"backups"},
		Short:      "List the backups with content",
		Long: "List the snapshots in the destination of the setting backup.to, or in another place: a " +
			"directory on a peer's machine, or s3://BUCKET/PREFIX with the usual AWS variables. Roots are " +
			"pins and trees of files. STATE shows whether a snapshot is complete, as far as the " +
			"destination's listing and earlier findings tell; \"backup check\" reads the content.",
		Example: "  underlay backup ls\n  underlay backup ls /mnt/backups/cluster",
	}, listSnapshots)
}

func checkCommand(g *cli.Globals) *cobra.Command {
	return g.WriteCommand(&cobra.Command{
		Use:        "check [PLACE]",
		SuggestFor: []string{"backups"},
		Short:      "Read all snapshots and packs, and name what is damaged",
		Long: "Read all snapshots and their packs, and compare every block with its CID. The command " +
			"names damaged and missing files, and the content that is lost with them; it fails if there " +
			"is any, or if the latest snapshot is incomplete. The next backup writes lost blocks " +
			"again, if the cluster has them.",
	}, func(ctx context.Context, s *cli.Session, args []string) error {
		at, err := backupPlace(ctx, s, args)
		if err != nil {
			return err
		}
		return showJob(ctx, s, api.BackupRequest{Kind: api.JobCheck, BackupPlace: at})
	})
}

func pruneCommand(g *cli.Globals) *cobra.Command {
	r := api.BackupRequest{Kind: api.JobPrune}
	cmd := &cobra.Command{
		Use:        "prune",
		SuggestFor: []string{"backups"},
		Short:      "Remove expired snapshots, and the packs that only they need",
		Long: "Remove the snapshots that the settings backup.keep_* do not keep, and the packs that " +
			"only they need, or that a failed backup has left. Every backup does this too.",
	}
	cmd.Flags().BoolVar(&r.DryRun, "dry-run", false, "only show what would be removed")
	return g.WriteCommand(cmd, func(ctx context.Context, s *cli.Session, _ []string) error {
		return showJob(ctx, s, r)
	})
}

func stopJobCommand(g *cli.Globals) *cobra.Command {
	var force bool
	cmd := &cobra.Command{
		Use:        "stop",
		SuggestFor: []string{"backups"},
		Short:      "Stop the running backup, check or prune",
	}
	cmd.Flags().BoolVar(&force, "force", false, "also abandon all restores; content that the peers "+
		"have not fetched stays missing")
	return g.WriteCommand(cmd, func(ctx context.Context, s *cli.Session, _ []string) error {
		stop := s.API.StopBackupJob
		if force {
			stop = s.API.AbandonRestores
		}
		if err := stop(ctx); err != nil {
			return err
		}
		return s.Result(struct{}{}, "", "stopped")
	})
}

// backupPlace returns the backup destination in a command's optional argument. For an S3 URL it
// adds the credentials from the environment.
func backupPlace(ctx context.Context, s *cli.Session, args []string) (at api.BackupPlace,
	err error) {
	if len(args) > 0 {
		at.From = movescli.AbsolutePlace(args[0])
	}
	if strings.HasPrefix(at.From, "s3://") {
		at.S3, err = movescli.S3Access(ctx, s)
	}
	return at, err
}

func listSnapshots(ctx context.Context, s *cli.Session, args []string) error {
	at, err := backupPlace(ctx, s, args)
	if err != nil {
		return err
	}
	found, err := s.API.Snapshots(ctx, at)
	if err == nil && len(found.All) == 0 {
		s.Note("%s has no snapshots", cli.Printable(found.Place))
	} else if err == nil {
		s.BeginTable("SNAPSHOT", "TAKEN", "ROOTS", "SIZE", "WRITTEN", "STATE")
	}
	for _, one := range found.All {
		s.Row(one, one.ID, one.ID, human.Ago(one.Taken, time.Now()), strconv.Itoa(one.Roots),
			human.Size(one.Bytes), human.Size(one.Written), human.Snapshot(one))
	}
	s.EndTable()
	if found.OwnDisk != "" {
		s.Warn("warning: %s is %s", cli.Printable(found.Place),
			human.SameDiskWarning(cli.Printable(found.OwnDisk)))
	}
	status, statusErr := s.API.Backups(ctx)
	if latest := status.Latest; err == nil && len(args) == 0 && latest != nil {
		noteLatest(s, *latest, status.Place, found)
	}
	noteJobs(s, status)
	return cmp.Or(err, statusErr)
}

// noteLatest says where the cluster's latest snapshot is, if it is not among the found snapshots.
func noteLatest(s *cli.Session, latest api.Snapshot, place string, found api.Snapshots) {
	switch {
	case slices.ContainsFunc(found.All, func(one api.Snapshot) bool { return one.ID == latest.ID }):
	case latest.Error != "":
		s.Warn("warning: the cluster's latest snapshot, %s: %s", latest.ID, cli.Printable(latest.Error))
	case place != "" && place != found.Place:
		s.Note("the cluster's latest snapshot is still the one in %s", cli.Printable(place))
	}
}

// noteJobs prints notes about running and failed jobs, and about restores that still fetch content.
func noteJobs(s *cli.Session, status api.Backups) {
	if status.Failure != "" {
		s.Note("the last backup has failed: %s", cli.Printable(status.Failure))
	}
	if status.OldSecret {
		s.Note("%s", keepOldSecret)
	}
	if j := status.Job; j != nil && !j.Ended() {
		s.Note("a %s runs on %s: %s", j.Kind, cli.Printable(j.PeerName), jobProgress(*j))
	} else if j != nil && j.State == api.JobFailed && j.Kind != api.JobBackup {
		s.Note("the last %s has failed: %s", j.Kind, cli.Printable(j.Error))
	}
	for _, f := range status.Filling {
		what := "the holders are filling up"
		if f.Settled() {
			what = "restored"
		}
		s.Note("%s from snapshot %s: %s", what, f.Snapshot, fillingText(f))
	}
}
