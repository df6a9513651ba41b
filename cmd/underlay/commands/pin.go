package commands

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/spf13/cobra"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/client"
)

func pinCommand(g *cli.Globals) *cobra.Command {
	return cli.CommandGroup(&cobra.Command{
		Use:   "pin",
		Short: "Pin, unpin and list content",
	}, pinAddCommand(g), pinRemoveCommand(g), pinListCommand(g), pinUpdateCommand(g),
		pinRecoverCommand(g))
}

const waitHelp = "wait until all holders have the content; --timeout limits this"

func pinAddCommand(g *cli.Globals) *cobra.Command {
	var wait, direct bool
	cmd := &cobra.Command{
		Use:   "add NAME|CID|PATH...",
		Short: "Pin content by CID or path",
		Long: "Pin content by CID, or by a path such as /ipfs/CID/directory/file. The command returns " +
			"when the pin is committed; the peers then fetch the blocks. With - it reads CIDs from " +
			"standard input, one per line, and pins them in batches.",
		Example: "  underlay pin add --name=website --copies=2 bafybei...\n" +
			"  underlay pin add --wait --timeout=5m /ipfs/bafybei.../docs\n" +
			"  underlay pin ls -q --prefix=old- | underlay pin add --name=kept -",
	}
	o := pinFlags(g, cmd)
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
		if usesStdin(args) {
			return changeMany(ctx, s, s.API.Bulk, "pin", query, wait)
		}
		s.Unpins = direct || o.expireIn != 0
		given := slices.Clone(args)
		cids, err := changeEach(ctx, s, "pinned", args, func(target string) (clusterapi.Pin, error) {
			options := maps.Clone(query)
			// If the user identified the pin by its name, and gave no new one, keep that name.
			if o.name == "" && !slices.Contains(given, target) {
				old, err := s.API.Allocation(ctx, target)
				if err == nil && slices.Contains(given, old.Name) {
					options.Set("name", old.Name)
					if api.HasAutoName(old) {
						options.Set("meta-"+api.AutoNameKey, old.Name)
					}
				}
			}
			return s.API.Pin(ctx, target, options)
		})
		if err != nil || !wait {
			return err
		}
		return awaitHolders(ctx, s, cids)
	})
}

// changeEach calls change for the pin of each argument, prints each result, and returns the CIDs.
func changeEach(ctx context.Context, s *cli.Session, did string, args []string,
	change func(target string) (clusterapi.Pin, error)) (cids []string, err error) {
	if err := s.ResolveTargets(ctx, args); err != nil {
		return nil, err
	}
	for _, target := range args {
		pin, err := change(target)
		if err != nil {
			return nil, cli.PrefixError(target, err)
		}
		cid := pin.Cid.String()
		if err := s.Result(pin, cid, cli.JoinWords(did, cid, cli.Printable(pin.Name))); err != nil {
			return nil, err
		}
		cids = append(cids, cid)
	}
	return cids, nil
}

// unpinEach removes the pin of each argument, in either CID version, and returns the CIDs.
func unpinEach(ctx context.Context, s *cli.Session, args []string) ([]string, error) {
	s.Unpins = true
	return changeEach(ctx, s, "unpinned", args, func(target string) (clusterapi.Pin, error) {
		pin, err := s.API.Unpin(ctx, target)
		if cli.IsStatus(err, http.StatusNotFound) {
			if other, absent := s.API.Allocation(ctx, target); absent == nil {
				s.Note("%s is not pinned; removing the pin of its other CID version, %s", target, other.Cid)
				return s.API.Unpin(ctx, other.Cid.String())
			}
		}
		return pin, err
	})
}

// unpinEachOwn removes the caller's claim on each argument, and returns the CIDs. It does not try
// the other CID version, because a second run would then remove a second pin.
func unpinEachOwn(ctx context.Context, s *cli.Session, args []string) ([]string, error) {
	s.Unpins = true
	if err := s.ResolveCIDs(ctx, args); err != nil {
		return nil, err
	}
	return changeEach(ctx, s, "unpinned", args, func(cid string) (clusterapi.Pin, error) {
		return s.API.UnpinOwn(ctx, cid)
	})
}

func pinRemoveCommand(g *cli.Globals) *cobra.Command {
	var wait, own bool
	cmd := &cobra.Command{
		Use:        "rm NAME|CID|PATH...",
		SuggestFor: []string{"remove", "delete", "unpin", "rm"},
		Short:      "Remove pins",
		Long: "Remove pins. The blocks stay until the next garbage collection. With - the command " +
			"reads CIDs from standard input, one per line, and unpins them in batches.\n\n" +
			"If you have no pin of your own on the content, the command removes those of others that " +
			"you may change. In a script that may run twice, use --own.",
		Example: "  underlay pin rm bafybei... old-website\n" +
			"  underlay pin ls -q --prefix=old- | underlay pin rm -",
		ValidArgsFunction: g.Completion(completePins),
	}
	cmd.Flags().BoolVar(&own, "own", false, "remove only your own pins, which is safe to repeat")
	cmd.Flags().BoolVar(&wait, "wait", false, "wait until no peer protects the content; --timeout "+
		"limits this")
	return g.WriteCommand(cmd, func(ctx context.Context, s *cli.Session, args []string) error {
		each, many := unpinEach, bulkSender(s.API.Bulk)
		if own {
			each, many = unpinEachOwn, ownUnpinSender(s.API)
		}
		if usesStdin(args) {
			return changeMany(ctx, s, many, "unpin", nil, wait)
		}
		cids, err := each(ctx, s, args)
		if err != nil || !wait {
			return err
		}
		return awaitUnpinned(ctx, s, cids)
	})
}

func pinUpdateCommand(g *cli.Globals) *cobra.Command {
	var wait, unpin bool
	var name string
	cmd := &cobra.Command{
		Use:   "update OLD NEW",
		Short: "Pin NEW with the options and holders of OLD",
		Long: "Pin NEW with the options and holders of OLD. Blocks that both have in common are not " +
			"fetched again. OLD stays pinned unless --unpin is set.",
		ValidArgsFunction: g.Completion(completePins),
	}
	cmd.Flags().StringVarP(&name, "name", "n", "", "`name` of the new pin (default: OLD's)")
	cmd.Flags().BoolVar(&unpin, "unpin", false, "unpin OLD when two holders have NEW; with --wait, "+
		"when all have")
	cmd.Flags().BoolVar(&wait, "wait", false, waitHelp)
	return g.WriteCommand(cmd, func(ctx context.Context, s *cli.Session, args []string) error {
		s.Unpins = unpin
		if err := s.ResolveCIDs(ctx, args[:1]); err != nil {
			return err
		}
		// Ignore an error in reading the old pin, because the request for the new pin reports it.
		if old, err := s.API.Allocation(ctx, args[0]); err == nil {
			args[0] = old.Cid.String()
		}
		query := url.Values{"pin-update": {args[0]}}
		if name != "" {
			query.Set("name", name)
		}
		cids, err := changeEach(ctx, s, "pinned", args[1:], func(target string) (clusterapi.Pin, error) {
			pin, err := s.API.Pin(ctx, target, query)
			if cli.IsStatus(err, http.StatusNotFound) {
				err = fmt.Errorf("update the pin of %s: %w", args[0], err)
			}
			return pin, err
		})
		if err == nil && wait {
			err = awaitHolders(ctx, s, cids)
		}
		if err != nil || !unpin || cids[0] == args[0] {
			return err
		}
		if err := awaitSecondCopy(ctx, s, cids); err != nil {
			return fmt.Errorf("%s stays pinned: %w", args[0], err)
		}
		_, err = unpinEach(ctx, s, args[:1])
		return err
	})
}

// usesStdin reports whether the CIDs come from standard input.
func usesStdin(args []string) bool { return len(args) == 1 && args[0] == "-" }

func pinRecoverCommand(g *cli.Globals) *cobra.Command {
	var wait, all bool
	cmd := &cobra.Command{
		Use:        "recover NAME|CID...|--all",
		SuggestFor: []string{"recover"},
		Short:      "Retry failed or waiting pins now",
		Long: "Retry failed pins now, not after the next pause. A pin that waits for its turn to be " +
			"searched goes first. To repair a cluster that has lost most of its peers, " +
			"see \"underlay recover-majority\".",
		Args:              cobra.ArbitraryArgs,
		ValidArgsFunction: g.Completion(completePins),
	}
	cmd.Flags().BoolVar(&all, "all", false, "retry all failed and waiting pins")
	cmd.Flags().BoolVar(&wait, "wait", false, waitHelp)
	return g.WriteCommand(cmd, func(ctx context.Context, s *cli.Session, args []string) error {
		if all == (len(args) > 0) {
			return cli.Usagef("name pins or use --all")
		}
		if err := s.ResolveCIDs(ctx, args); err != nil {
			return err
		}
		var cids []string
		show := func(info client.PinStatus) error {
			cids = append(cids, info.Cid)
			peers, _ := peerCounts(info)
			return s.Result(info, info.Cid, info.Cid+" "+peers)
		}
		if all {
			if err := s.API.RecoverAll(ctx, show); err != nil {
				return err
			}
		}
		for _, name := range args {
			info, err := s.API.Recover(ctx, name)
			if err == nil && isUnpinned(info) {
				err = errNotPinned
			}
			if err == nil {
				err = show(info)
			}
			if err != nil {
				return cli.PrefixError(name, err)
			}
		}
		switch {
		case !wait:
			return nil
		case all: // with --all, also wait for pins that fail during the wait
			return awaitNoneFailed(ctx, s)
		}
		return awaitHolders(ctx, s, cids)
	})
}
