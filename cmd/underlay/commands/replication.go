package commands

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/internal/human"
)

// changeReplication returns the replication settings, after applying the change unless it is empty.
func changeReplication(ctx context.Context, s *cli.Session,
	change api.ReplicationChange) (api.Replication, error) {
	if change == (api.ReplicationChange{}) {
		return s.API.Replication(ctx)
	}
	return s.API.ChangeReplication(ctx, change)
}

// balanceOptions are the flags of the balance command.
type balanceOptions struct {
	rate, drainRate string
	dry             bool
}

func balanceCommand(g *cli.Globals) *cobra.Command {
	var o balanceOptions
	var changes bool
	cmd := &cobra.Command{
		Use:   "balance [on|off|now]",
		Short: "Show or change how pins move between peers",
		Long: "Show or change how pins move between peers. While balancing is on, the leader " +
			"transfers pins from fuller to emptier disks. With \"now\" it does so at once and without " +
			"a limit, even if it is off, and the command lists the transfers.",
		Example:   "  underlay balance --rate 100MB\n  underlay balance off\n  underlay balance now",
		ValidArgs: []string{"on", "off", "now"},
		PreRun: func(_ *cobra.Command, args []string) {
			changes = len(args) > 0 && !o.dry || o.rate != "" || o.drainRate != ""
		},
	}
	cmd.Flags().StringVar(&o.rate, "rate", "", "`size` per second for balancing; 0: no limit")
	cmd.Flags().StringVar(&o.drainRate, "drain-rate", "",
		"`size` per second for drains and missing copies; 0: no limit")
	cmd.Flags().BoolVar(&o.dry, "dry-run", false, "with now: only list the transfers")
	return g.WithSession(cmd, &changes,
		func(ctx context.Context, s *cli.Session, args []string) error {
			change, err := o.change(strings.Join(args, ""))
			if err != nil {
				return err
			}
			if len(args) > 0 && args[0] == "now" {
				return balanceNow(ctx, s, o.dry)
			}
			r, err := changeReplication(ctx, s, change)
			if err != nil {
				return err
			}
			state := "off"
			if r.Balance {
				state = "on"
			}
			return s.Result(r, state, fmt.Sprintf("Balancing  %s, %s\nDrains     %s", state,
				human.Rate(r.BalanceRate), human.Rate(r.DrainRate)))
		})
}

// change returns the change that the flags and the argument ask for.
func (o balanceOptions) change(arg string) (change api.ReplicationChange, err error) {
	switch {
	case arg == "on" || arg == "off":
		change.Balance = new(arg == "on")
	case arg != "" && arg != "now":
		return change, cli.Usagef("%q is none of on, off and now", arg)
	}
	if o.dry && arg != "now" {
		return change, cli.Usagef("--dry-run needs \"now\"")
	}
	if arg == "now" && o.rate+o.drainRate != "" {
		return change, cli.Usagef("\"now\" has no limit; set the rates in a command of their own")
	}
	change.BalanceRate, err = parseRate("--rate", o.rate)
	if err != nil {
		return change, err
	}
	change.DrainRate, err = parseRate("--drain-rate", o.drainRate)
	return change, err
}

// parseRate parses a flag's value as bytes per second. It returns nil for an empty text.
func parseRate(flag, text string) (*uint64, error) {
	if text == "" {
		return nil, nil
	}
	bytes, err := human.ParseSize(strings.TrimSuffix(text, "/s"))
	if err != nil {
		return nil, cli.Usagef("%s: %w", flag, err)
	}
	return &bytes, nil
}

func balanceNow(ctx context.Context, s *cli.Session, dry bool) error {
	ids, err := members(ctx, s)
	if err != nil {
		return err
	}
	name := func(id string) string {
		if found := filterByName(ids, id); len(found) > 0 {
			return nameOf(found[0])
		}
		return id
	}
	failed := 0
	s.BeginTable("CID", "FROM", "TO", "ERROR")
	err = s.API.Rebalance(ctx, dry, func(t api.Move) error {
		if t.Error != "" {
			failed++
		}
		s.Row(t, t.Cid, t.Cid, name(t.From), name(t.To), cli.ShortenDialError(t.Error))
		return s.OutputError()
	})
	if err == nil && failed > 0 {
		return fmt.Errorf("%s failed; the pins keep their copies", human.Plural(failed, "transfer"))
	}
	return err
}
