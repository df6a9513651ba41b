package commands

import (
	"cmp"
	"context"
	"time"

	"github.com/spf13/cobra"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/internal/human"
)

func auditCommand(g *cli.Globals) *cobra.Command {
	var q api.AuditQuery
	cmd := &cobra.Command{
		Use:   "audit",
		Short: "Show who has signed in or changed something",
		Long: "Show who has signed in, or changed credentials, settings, members, pins, names, " +
			"buckets, files and denied content, oldest first. With --json each line is an object for a " +
			"log collector, which begins with --since=0 and continues with the last ID.",
	}
	cmd.Flags().StringVar(&q.Since, "since", "", "show the entries after this `ID`, not the latest")
	cmd.Flags().IntVar(&q.Limit, "limit", 1000, "show at most this `number` of entries")
	cmd.Flags().BoolVar(&q.NoPins, "no-pins", false,
		"leave out the changes of pins, objects and files")
	return g.ReadCommand(cmd, func(ctx context.Context, s *cli.Session, _ []string) error {
		entries, err := s.API.AuditLog(ctx, q)
		if err != nil {
			return err
		}
		accounts := s.AccountNames(ctx)
		s.BeginTable("WHEN", "BY", "FROM", "CHANGE")
		for _, e := range entries {
			s.Row(e, e.ID, human.Ago(e.At, time.Now()),
				cli.AccountCell(accounts, cmp.Or(e.Account, e.Credential)), e.Addresses(),
				cli.WithPerson(cmp.Or(e.Detail, e.What), e.Author(accounts), accounts.Of(e.Account)))
		}
		return nil
	})
}
