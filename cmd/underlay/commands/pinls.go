package commands

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/spf13/cobra"

	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/client"
	"github.com/underlay/underlay/internal/human"
)

// listOptions are the flags of pin ls.
type listOptions struct {
	statuses []string
	prefix   string
	meta     []string
	limit    int
	stale    bool
	missing  bool
}

// needsStatus reports whether the listing needs each pin's status from the peers.
func (o listOptions) needsStatus() bool { return len(o.statuses) > 0 || o.missing }

// selection returns the filters that the peer applies.
func (o listOptions) selection() (client.Selection, error) {
	s := client.Selection{NamePrefix: o.prefix, Meta: make(map[string]string)}
	for _, pair := range o.meta {
		key, value, _ := strings.Cut(pair, "=")
		if key == "" {
			return s, cli.Usagef("--meta must have the form key=value or key, not %q", pair)
		}
		s.Meta[key] = value
	}
	return s, nil
}

func pinListCommand(g *cli.Globals) *cobra.Command {
	var o listOptions
	cmd := &cobra.Command{
		Use:   "ls [NAME|CID...]",
		Short: "List pins",
		Long: "List all pins, or those with these names or CIDs. With --status or " +
			"--missing-copies, list the progress of the peers instead. \"underlay status CID\" has the " +
			"details of one pin.",
		Example: "  underlay pin ls --prefix=website-\n" +
			"  underlay pin ls --status=error,queued\n" +
			"  underlay pin ls --json --meta=owner=ann | jq -r .cid",
		ValidArgsFunction: g.Completion(completePins),
	}
	cmd.Flags().StringSliceVar(&o.statuses, "status", nil, "only pins with one of these `statuses` "+
		"on any peer: pinned, pinning, queued, error, ...")
	cmd.Flags().BoolVar(&o.missing, "missing-copies", false, "only pins that lack a copy, for any "+
		"reason")
	cmd.Flags().StringVar(&o.prefix, "prefix", "", "only pins whose name begins with this `text`")
	cmd.Flags().StringArrayVar(&o.meta, "meta", nil, "only pins with this metadata, `key=value` or "+
		"key; repeatable")
	cmd.Flags().IntVar(&o.limit, "limit", 0, "stop after this `number` of pins (default: never)")
	cmd.Flags().BoolVar(&o.stale, "stale", false, "with --status or --missing-copies, answer "+
		"without a quorum, from the peer's own state")
	cli.CompleteFlag(cmd, "status", cli.OneOf(texts(clusterapi.TrackerStatusAll())...))
	return g.ReadCommand(cmd, func(ctx context.Context, s *cli.Session, args []string) error {
		selection, err := o.selection()
		switch {
		case err != nil:
			return err
		case len(args) > 0 && (o.needsStatus() || o.prefix != "" || len(o.meta) > 0):
			return cli.Usagef("filters and CIDs exclude each other; see also \"underlay status CID\"")
		case len(args) > 0:
			return listNamed(ctx, s, args)
		case o.needsStatus():
			return listStatuses(ctx, s, selection, o)
		}
		return s.API.Allocations(ctx, selection, pinRows(s, o.limit))
	})
}

func listNamed(ctx context.Context, s *cli.Session, args []string) error {
	if err := s.ResolveCIDs(ctx, args); err != nil {
		return err
	}
	show := pinRows(s, 0)
	for _, name := range args {
		pin, err := s.API.Allocation(ctx, name)
		if err == nil {
			err = show(pin)
		}
		if err != nil {
			return cli.PrefixError(name, err)
		}
	}
	return nil
}

// pinRows begins a table of pins, and returns the callback that adds a pin's row.
func pinRows(s *cli.Session, limit int) func(clusterapi.Pin) error {
	s.BeginTable("CID", "NAME", "MODE", "COPIES", "PINNED", "EXPIRES")
	now := time.Now()
	return cli.ShowUpTo(s, limit, func(pin clusterapi.Pin) {
		cid := pin.Cid.String()
		copies := human.Copies(pin.ReplicationFactorMin, pin.ReplicationFactorMax)
		s.Row(pin, cid, cid, cmp.Or(pin.Name, "-"), pin.Mode.String(), copies,
			human.Ago(pin.Timestamp, now), human.Until(pin.ExpireAt, now))
	})
}

func listStatuses(ctx context.Context, s *cli.Session, selection client.Selection,
	o listOptions) error {
	for _, name := range o.statuses {
		if clusterapi.TrackerStatusFromString(name) == clusterapi.TrackerStatusUndefined {
			return cli.Usagef("--status: unknown status %q", name)
		}
	}
	s.BeginTable("CID", "NAME", "HELD", "PEERS", "ERROR")
	options := client.StatusOptions{Selection: selection, Filter: strings.Join(o.statuses, ","),
		Stale: o.stale, AllPeers: !s.JSON || o.missing}
	show := cli.ShowUpTo(s, o.limit, func(info client.PinStatus) {
		peers, fault := peerCounts(info)
		sum := summarize(info)
		s.Row(info, info.Cid, info.Cid, cmp.Or(info.Name, "-"),
			fmt.Sprint(sum.Held(), "/", sum.Wanted()), peers, fault)
	})
	return s.API.StatusAll(ctx, options, func(info client.PinStatus) error {
		if o.missing {
			if sum := summarize(info); sum.Held() >= sum.Wanted() {
				return nil
			}
		}
		return show(info)
	})
}

// peerCounts returns the number of peers with each status, and one of their errors.
func peerCounts(info client.PinStatus) (peers, fault string) {
	count := make(map[string]int)
	for id, p := range info.Peers {
		count[string(p.Status)]++
		if p.Error != "" {
			fault = peerLabel(id, p) + ": " + cli.ShortenDialError(p.Error)
		}
	}
	var parts []string
	for status, n := range count {
		parts = append(parts, strconv.Itoa(n)+" "+status)
	}
	slices.Sort(parts)
	return strings.Join(parts, ", "), fault
}
