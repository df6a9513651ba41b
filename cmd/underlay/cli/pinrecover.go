package cli

import (
	"context"

	"github.com/spf13/cobra"

	"github.com/underlay/underlay/client"
)

func pinRecoverCommand(g *globals) *cobra.Command {
	var wait, all bool
	cmd := &cobra.Command{
		Use:   "recover NAME|CID...|--all",
		Short: "Retry failed pins now",
		Long: "Retry failed pins now, not after the next pause. To repair a cluster that has lost most " +
			"of its peers, see \"underlay recover-majority\".",
		ValidArgsFunction: g.completing(offerPins),
	}
	cmd.Flags().BoolVar(&all, "all", false, "retry all failed pins")
	cmd.Flags().BoolVar(&wait, "wait", false, waitHelp)
	return g.command(cmd, func(ctx context.Context, s *session, args []string) error {
		if all == (len(args) > 0) {
			return usagef("name pins or use --all")
		}
		if err := s.cids(ctx, args); err != nil {
			return err
		}
		var cids []string
		note := func(info client.PinStatus) error {
			cids = append(cids, info.Cid)
			return s.recovering(info)
		}
		if all {
			if err := s.api.RecoverAll(ctx, note); err != nil {
				return err
			}
		}
		for _, name := range args {
			info, err := s.api.Recover(ctx, name)
			if err == nil && isGone(info) {
				err = errNotPinned
			}
			if err == nil {
				err = note(info)
			}
			if err != nil {
				return about(name, err)
			}
		}
		switch {
		case !wait:
			return nil
		case all: // includes pins that fail meanwhile
			return awaitNoneFailed(ctx, s)
		}
		return awaitHolders(ctx, s, cids)
	})
}

func (s *session) recovering(info client.PinStatus) error {
	peers, _ := peerCounts(info)
	return s.result(info, info.Cid, info.Cid+" "+peers)
}
