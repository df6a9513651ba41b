package backupscli

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"github.com/underlay/underlay/cli"
)

func takeOverCommand(g *cli.Globals) *cobra.Command {
	return g.WriteCommand(&cobra.Command{
		Use:   "take-over",
		Short: "Let the trial of a restore replace the original cluster",
		Long: "End the trial that a restore without --take-over has begun. The cluster then makes " +
			"backups, publishes its names, orders certificates and purges the CDN. The original's " +
			"snapshots expire like its own, even those from after the restore. Run it when the " +
			"original cluster is gone for good. It changes nothing in a cluster that is no trial.",
	}, func(ctx context.Context, s *cli.Session, _ []string) error {
		if err := s.API.TakeOver(ctx); err != nil {
			return err
		}
		return s.Result(struct{}{}, "", "this cluster is in charge, and no trial")
	})
}

// adaptToPeer prepares the restore of a whole cluster for a peer that knows no trials. Such a peer
// always takes over, and refuses to be asked for that.
func (f *restoreFlags) adaptToPeer(ctx context.Context, s *cli.Session) error {
	if f.PinsOnly || !f.Only.IsZero() || f.DryRun && !f.TakeOver {
		return nil
	}
	status, err := s.API.Backups(ctx)
	switch {
	case err != nil || status.Trial != nil:
		return err
	case !f.TakeOver:
		return errors.New("the peer runs an earlier release, which cannot restore as a trial; " +
			"upgrade it, or use --take-over if no other cluster runs with this backup's state")
	}
	f.TakeOver = false
	return nil
}

// checkNoTrial refuses to write to a directory or a bucket during a trial. With the original's
// settings, that would replace and remove the original's files.
func checkNoTrial(ctx context.Context, s *cli.Session) error {
	status, err := s.API.Backups(ctx)
	if err == nil && status.Trial != nil && *status.Trial {
		return errors.New("nothing was saved, because this cluster is a trial of a restore; name a " +
			"file instead, or run \"underlay take-over\" if the original cluster is gone for good")
	}
	return err
}
