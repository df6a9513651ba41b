package commands

import (
	"cmp"
	"context"
	"slices"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/spf13/cobra"

	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/client"
)

// heldCheckTimeout bounds the time in which a command learns whether peers have its new pins.
const heldCheckTimeout = 2 * time.Second

func pinAddCommand(g *cli.Globals) *cobra.Command {
	var wait, direct bool
	cmd := &cobra.Command{
		Use:   "add NAME|CID|PATH...",
		Short: "Pin content by CID or path",
		Long: "Pin content by CID, or by a path such as /ipfs/CID/directory/file. The command returns " +
			"when the pin is committed, and prints \"pinning\" if no peer has all blocks yet. With - it " +
			"reads CIDs from standard input, one per line, and pins them in batches.\n\n" +
			"If you have pinned the content already, only the given options change. To take one back, " +
			"use --name=, --meta=KEY=, --on=, --expire-in=never or --copies=default. Without --direct, " +
			"a direct pin becomes recursive.",
		Example: "  underlay pin add --name=website --copies=2 bafybei...\n" +
			"  underlay pin add --wait --timeout=5m /ipfs/bafybei.../docs\n" +
			"  underlay pin ls -q --prefix=old- | underlay pin add --name=kept -",
	}
	o := pinFlags(g, cmd)
	o.amends = true
	cmd.Flags().BoolVar(&direct, "direct", false, "pin only this block, without the blocks that it "+
		"links to")
	cmd.Flags().BoolVar(&wait, "wait", false, waitHelp)
	cli.SetMainFlags(cmd, "", "name", "wait", "copies", "expire-in")
	return g.WriteCommand(cmd, func(ctx context.Context, s *cli.Session, args []string) error {
		query, err := o.query(ctx, s)
		if err != nil {
			return err
		}
		if direct {
			query.Set("mode", "direct")
		}
		o.addResets(query)
		if usesStdin(args) {
			return changeMany(ctx, s, amendSender(s.API), "amend", query, wait)
		}
		s.Unpins = direct || o.expireIn != 0
		if err := s.ResolveCIDs(ctx, args); err != nil {
			return err
		}
		_, err = pinEach(ctx, s, args, wait, func(cid string) (clusterapi.Pin, error) {
			pin, err := amend(ctx, s.API, cid, query)
			if err == nil && o.expireIn == 0 && !pin.ExpireAt.IsZero() {
				s.Warn("the pin of %s still expires at %s; --expire-in=never keeps it", cid,
					pin.ExpireAt.UTC().Format(time.RFC3339))
			}
			return pin, err
		})
		return err
	})
}

// pinEach calls pin for each CID or path, prints the results, and returns the CIDs. It prints
// "pinned" only for content that a peer holds. With wait it returns when all holders do.
func pinEach(ctx context.Context, s *cli.Session, targets []string, wait bool,
	pin func(target string) (clusterapi.Pin, error)) ([]string, error) {
	var made []clusterapi.Pin
	cids, err := changeEach(targets, func(pin clusterapi.Pin) error {
		if s.HumanOutput() {
			made = append(made, pin)
			return nil
		}
		return showAs(s, "")(pin)
	}, pin)
	if err == nil && wait {
		err = awaitHolders(ctx, s, cids)
	}
	var unheld []string
	if err != nil || !wait {
		unheld = notHeld(ctx, s.API, made)
	}
	for _, pin := range made {
		state := "pinned"
		if slices.Contains(unheld, pin.Cid.String()) {
			state = "pinning"
		}
		err = cmp.Or(err, showAs(s, state)(pin))
	}
	return cids, err
}

// notHeld returns the CIDs of the pins that no peer is known to have completely. Holders need a
// moment to check content that is present, so notHeld polls while the cluster has one of the roots.
func notHeld(ctx context.Context, c *client.Client, pins []clusterapi.Pin) (cids []string) {
	for _, pin := range pins {
		cids = append(cids, pin.Cid.String())
	}
	ctx, cancel := context.WithTimeout(ctx, heldCheckTimeout)
	defer cancel()
	// An error changes only the word that is printed, because the pins are committed.
	_ = cli.Follow(ctx, cli.FastPoll, func() (done bool, err error) {
		err = c.Statuses(ctx, slices.Clone(cids), func(info client.PinStatus) error {
			if summarize(info).Held() > 0 {
				cids = slices.DeleteFunc(cids, func(cid string) bool { return cid == info.Cid })
			}
			return nil
		})
		return !slices.ContainsFunc(cids, func(cid string) bool {
			return c.FindBlock(ctx, cid) == nil
		}), err
	})
	return cids
}
