package commands

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/spf13/cobra"

	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/client"
	"github.com/underlay/underlay/internal/parse"
)

func pinCommand(g *cli.Globals) *cobra.Command {
	return cli.CommandGroup(&cobra.Command{
		Use:   "pin",
		Short: "Pin, unpin and list content",
	}, pinAddCommand(g), pinRemoveCommand(g), pinListCommand(g), pinUpdateCommand(g),
		pinRecoverCommand(g))
}

const waitHelp = "wait until all holders have the content; --timeout limits this"

// changeEach calls change and then show for each CID or path, and returns the CIDs of their pins.
func changeEach(targets []string, show func(clusterapi.Pin) error,
	change func(target string) (clusterapi.Pin, error)) (cids []string, err error) {
	for _, target := range targets {
		pin, err := change(target)
		if err != nil {
			return nil, cli.PrefixError(target, err)
		}
		if err := show(pin); err != nil {
			return nil, err
		}
		cids = append(cids, pin.Cid.String())
	}
	return cids, nil
}

// showAs returns a function that prints a pin after the word for its state.
func showAs(s *cli.Session, state string) func(clusterapi.Pin) error {
	return func(pin clusterapi.Pin) error {
		cid := pin.Cid.String()
		return s.Result(pin, cid, cli.JoinWords(state, cid, cli.Printable(pin.Name)))
	}
}

// unpinFunc removes claims on a CID or a path.
type unpinFunc func(ctx context.Context, target string) (clusterapi.Pin, error)

// unpinEach removes the pin of each argument, and returns the CIDs. It leaves the pin of the other
// CID version, because a second run would otherwise remove a second pin.
func unpinEach(ctx context.Context, s *cli.Session, args []string,
	unpin unpinFunc) ([]string, error) {
	s.Unpins = true
	if err := s.ResolveTargets(ctx, args); err != nil {
		return nil, err
	}
	return changeEach(args, showAs(s, "unpinned"), func(target string) (clusterapi.Pin, error) {
		pin, err := unpin(ctx, target)
		if cli.IsStatus(err, http.StatusNotFound) {
			given, _ := parse.CID(target) // a path equals no CID
			other, absent := s.API.Allocation(ctx, target)
			if absent == nil && !other.Cid.Cid.Equals(given) {
				err = fmt.Errorf("%w; its other CID version is pinned, and \"underlay pin rm %s\" "+
					"removes that", err, other.Cid)
			}
		}
		return pin, err
	})
}

// unpinEachForAll removes the claims of all owners on each argument, and returns the CIDs. It fails
// if some of the content stays pinned.
func unpinEachForAll(ctx context.Context, s *cli.Session, args []string) ([]string, error) {
	cids, err := unpinEach(ctx, s, args, s.API.UnpinAllOwners)
	for _, cid := range cids {
		switch left, absent := s.API.Allocation(ctx, cid); {
		case absent == nil:
			err = errors.Join(err, fmt.Errorf("%s is still pinned; repeat the command with that CID to "+
				"remove its pin, or to learn what needs it", left.Cid))
		case !cli.IsStatus(absent, http.StatusNotFound):
			err = errors.Join(err, fmt.Errorf("check that the pin of %s is gone: %w", cid, absent))
		}
	}
	return cids, err
}

// unpinEachOwn removes the caller's claim on each argument, and returns the CIDs.
func unpinEachOwn(ctx context.Context, s *cli.Session, args []string) ([]string, error) {
	s.Unpins = true
	if err := s.ResolveCIDs(ctx, args); err != nil {
		return nil, err
	}
	return changeEach(args, showAs(s, "unpinned"), func(cid string) (clusterapi.Pin, error) {
		return s.API.UnpinOwn(ctx, cid)
	})
}

func pinRemoveCommand(g *cli.Globals) *cobra.Command {
	var wait, own, allOwners bool
	cmd := &cobra.Command{
		Use:        "rm NAME|CID|PATH...",
		SuggestFor: []string{"remove", "delete", "unpin", "rm"},
		Short:      "Remove pins",
		Long: "Remove pins. The blocks stay until the next garbage collection. With - the command " +
			"reads CIDs from standard input, one per line, and unpins them in batches.\n\n" +
			"If you have no pin of your own on the content, the command removes the pins of your " +
			"pinning requests for it.",
		Example: "  underlay pin rm bafybei... old-website\n" +
			"  underlay pin ls -q --prefix=old- | underlay pin rm -",
		ValidArgsFunction: g.Completion(completePins),
	}
	cmd.Flags().BoolVar(&own, "own", false, "leave the pins of your pinning requests alone")
	cmd.Flags().BoolVar(&allOwners, "all-owners", false, "remove the pins of all accounts, as an "+
		"administrator")
	cmd.Flags().BoolVar(&wait, "wait", false, "wait until no peer protects the content; --timeout "+
		"limits this")
	return g.WriteCommand(cmd, func(ctx context.Context, s *cli.Session, args []string) error {
		var cids []string
		var err error
		switch {
		case own && allOwners:
			return cli.Usagef("--own and --all-owners exclude each other")
		case usesStdin(args) && own:
			return changeMany(ctx, s, ownUnpinSender(s.API), "unpin", nil, wait)
		case usesStdin(args) && allOwners:
			return changeMany(ctx, s, s.API.BulkAllOwners, "unpin", nil, wait)
		case usesStdin(args):
			return changeMany(ctx, s, s.API.Bulk, "unpin", nil, wait)
		case own:
			cids, err = unpinEachOwn(ctx, s, args)
		case allOwners:
			cids, err = unpinEachForAll(ctx, s, args)
		default:
			cids, err = unpinEach(ctx, s, args, s.API.Unpin)
		}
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
		if err := s.ResolveTargets(ctx, args[1:]); err != nil {
			return err
		}
		cids, err := pinEach(ctx, s, args[1:], wait, func(target string) (clusterapi.Pin, error) {
			pin, err := s.API.Pin(ctx, target, query)
			if cli.IsStatus(err, http.StatusNotFound) {
				err = fmt.Errorf("update the pin of %s: %w", args[0], err)
			}
			return pin, err
		})
		if err != nil || !unpin || cids[0] == args[0] {
			return err
		}
		if err := awaitSecondCopy(ctx, s, cids); err != nil {
			return fmt.Errorf("%s stays pinned: %w", args[0], err)
		}
		_, err = unpinEach(ctx, s, args[:1], s.API.Unpin)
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
