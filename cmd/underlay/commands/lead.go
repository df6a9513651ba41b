package commands

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/underlay/underlay/cli"
)

// leaderChoice is the output of "underlay peers lead".
type leaderChoice struct {
	Chosen string `json:"chosen"` // the leader's ID; empty after --auto
}

func peersLeadCommand(g *cli.Globals) *cobra.Command {
	var auto bool
	cmd := &cobra.Command{
		Use:   "lead [NAME|ID]",
		Short: "Make a voter the leader",
		Long: "Make a voter the leader. It stays the leader until the next election, as after its " +
			"restart. Without this command, the lead moves by itself to a voter that reaches more " +
			"members, or is much closer to a majority.",
		ValidArgsFunction: cli.FirstArgOnly(g.Completion(completePeers)),
	}
	cmd.Flags().BoolVar(&auto, "auto", false, "let the lead move by itself again")
	return g.WriteCommand(cmd, func(ctx context.Context, s *cli.Session, args []string) error {
		if auto == (len(args) > 0) {
			return cli.Usagef("name a voter, or give --auto")
		}
		if auto {
			if err := s.API.ReleaseLeader(ctx); err != nil {
				return err
			}
			return s.Result(leaderChoice{}, "", "the lead may move by itself")
		}
		id, err := findPeer(ctx, s, args[0])
		if err != nil {
			return err
		}
		if err := s.API.ChooseLeader(ctx, id); err != nil {
			return err
		}
		return s.Result(leaderChoice{id}, "", args[0]+" leads until the next election")
	})
}
