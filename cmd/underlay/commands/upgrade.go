package commands

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/consensus/capability"
)

func upgradeCommand(g *cli.Globals) *cobra.Command {
	return cli.CommandGroup(&cobra.Command{
		Use:   "upgrade",
		Short: "Finish an upgrade of the cluster",
		Long: "Finish an upgrade of the cluster. Until then, members can go back to the previous " +
			"release. \"underlay status\" shows the progress.",
	}, upgradeFinishCommand(g))
}

func upgradeFinishCommand(g *cli.Globals) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "finish",
		Short: "End the period in which a rollback works",
		Long: "End the period in which a rollback works. All members must be upgraded, and the cluster " +
			"then refuses the previous release. This cannot be undone. It happens by itself a week " +
			"after the last member was upgraded.",
		Example: "  underlay upgrade finish",
	}
	return g.WriteCommand(cmd, func(ctx context.Context, s *cli.Session, _ []string) error {
		u, err := s.API.FinishUpgrade(ctx)
		if err != nil {
			return err
		}
		if u.To == capability.PreviousRelease {
			return fmt.Errorf("the upgrade to %s is not finished, because this peer still runs %s; "+
				"upgrade it first", capability.CurrentRelease, u.To)
		}
		return s.Result(u, u.To, fmt.Sprintf("The upgrade to %s is finished. The cluster refuses "+
			"members of %s.", u.To, u.From))
	})
}

// describeUpgrade returns the line of "underlay status" about an unfinished upgrade, or "".
func describeUpgrade(u *api.Upgrade) string {
	switch {
	case u == nil:
		return ""
	case len(u.Waiting) > 0:
		return fmt.Sprintf("to %s waits for %s", u.To, strings.Join(u.Waiting, ", "))
	case !u.RollbackUntil.IsZero():
		return fmt.Sprintf("to %s is installed; a rollback to %s works until %s", u.To, u.From,
			u.RollbackUntil.UTC().Format("2006-01-02 15:04 UTC"))
	}
	return ""
}
