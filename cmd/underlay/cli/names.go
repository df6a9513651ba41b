package cli

import (
	"cmp"
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/human"
)

func namesCommand(g *globals) *cobra.Command {
	return family(&cobra.Command{
		Use:   "names",
		Short: "Manage the names of published content",
		Long: "Manage the names of published content. \"underlay publish\" makes them. A NAME may also " +
			"be one of its host names, or its IPNS name.",
	}, namesListCommand(g), namesLogCommand(g), namesRollbackCommand(g), namesRenameCommand(g),
		namesSetCommand(g), namesCheckCommand(g), namesGiveCommand(g), namesHistoryCommand(g),
		namesDownCommand(g), namesUpCommand(g), namesRemoveCommand(g))
}

func namesListCommand(g *globals) *cobra.Command {
	return g.reading(&cobra.Command{
		Use:   "ls",
		Short: "List the names",
		Args:  cobra.NoArgs,
	}, func(ctx context.Context, s *session, _ []string) error {
		all, err := s.api.Names(ctx)
		if err != nil {
			return err
		}
		l, now := s.list("NAME", "CHANGED", "BY", "VERSIONS", "ADDRESS"), time.Now()
		called := s.accountNames(ctx)
		for _, n := range all {
			current := n.Current()
			address := n.Address(s.gatewayOf(n))
			if n.Gone != nil {
				address = "taken down"
			}
			l.add(n, n.Label, n.Label, publishedAgo(current, now), called(current.By),
				strconv.Itoa(len(n.Versions)), address)
		}
		return l.end()
	})
}

func namesLogCommand(g *globals) *cobra.Command {
	return g.reading(&cobra.Command{
		Use:               "log NAME",
		Short:             "List the versions of a name, latest first",
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: g.completing(offerNames),
	}, func(ctx context.Context, s *session, args []string) error {
		n, err := s.api.Name(ctx, args[0])
		if err != nil {
			return about(args[0], err)
		}
		l, now := s.list("CID", "PUBLISHED", "BY", "STATE"), time.Now()
		called := s.accountNames(ctx)
		for _, v := range n.Versions {
			state := ""
			switch {
			case v.Denied:
				state = "denied"
			case v.Preview:
				state = "preview at " + v.Address(s.gatewayOf(n))
			case v == n.Current() && n.Gone == nil:
				state = "current"
			}
			l.add(v, v.Cid, cmp.Or(v.Path, v.Cid), publishedAgo(v, now), called(v.By),
				state)
		}
		return l.end()
	})
}

// accountNames returns a function that gives the name for the ID of an account. Callers who may not
// list accounts get the ID.
func (s *session) accountNames(ctx context.Context) func(string) string {
	all, _ := s.api.Accounts(ctx)
	names := make(map[string]string)
	for _, a := range all {
		names[a.ID] = a.Name
	}
	return func(id string) string { return cmp.Or(names[id], id) }
}

// publishedAgo returns the age of a version. Earlier releases did not record it.
func publishedAgo(v wire.Version, now time.Time) string {
	if v.At.IsZero() {
		return ""
	}
	return human.Ago(v.At, now)
}

func namesHistoryCommand(g *globals) *cobra.Command {
	return g.reading(&cobra.Command{
		Use:               "history [NAME]",
		Short:             "List who has changed what, latest first",
		Args:              cobra.MaximumNArgs(1),
		ValidArgsFunction: g.completing(offerNames),
	}, func(ctx context.Context, s *session, args []string) error {
		changes, err := s.api.NameHistory(ctx, append(args, "")[0])
		if err != nil {
			return err
		}
		l, now := s.list("WHEN", "WHO", "WHAT", "CID"), time.Now()
		called := s.accountNames(ctx)
		for _, c := range changes {
			what := c.Did + " " + printable(c.Title)
			l.add(c, what, human.Ago(c.At, now), called(c.By), what, c.Cid)
		}
		return l.end()
	})
}

func namesCheckCommand(g *globals) *cobra.Command {
	return g.command(&cobra.Command{
		Use:               "check NAME",
		Short:             "Show and check the DNS records for the custom domains of a name",
		Args:              cobra.ExactArgs(1),
		ValidArgsFunction: g.completing(offerNames),
	}, func(ctx context.Context, s *session, args []string) (failed error) {
		domains, err := s.api.CheckDomains(ctx, args[0])
		if err != nil {
			return about(args[0], err)
		}
		if len(domains) == 0 {
			s.note("%s has no custom domain; \"underlay names set --host\" adds one", args[0])
		}
		for _, d := range domains {
			text := "✓ " + d.URL
			if d.State != wire.DomainWorks {
				text, failed = "✗ "+printable(d.Text), fmt.Errorf("%s does not work yet", d.Host)
				for _, r := range d.Records {
					text += fmt.Sprintf("\n    %s.  %s  %s", r.Name, r.Type, r.Value)
				}
			}
			if err := s.result(d, d.State, text); err != nil {
				return err
			}
		}
		return failed
	})
}

func namesGiveCommand(g *globals) *cobra.Command {
	done := func(n wire.Name) string { return n.Label + " belongs to " + cmp.Or(n.Account, "cluster") }
	return g.changing(&cobra.Command{
		Use:   "give NAME ACCOUNT",
		Short: "Hand a name over to another account, with its versions and its key",
		Args:  cobra.ExactArgs(2),
	}, done, func(args []string) (wire.NameRequest, error) {
		return wire.NameRequest{Account: args[1]}, nil
	})
}

// changing returns a command that makes one change to a name.
func (g *globals) changing(cmd *cobra.Command, done func(wire.Name) string,
	change func(args []string) (wire.NameRequest, error)) *cobra.Command {
	cmd.ValidArgsFunction = g.completing(offerNames)
	return g.command(cmd, func(ctx context.Context, s *session, args []string) error {
		request, err := change(args)
		if err != nil {
			return err
		}
		if to := args[1:]; request.Return != "" && len(to) == 1 && to[0] != wire.ReturnPrevious {
			if err := s.replaceNames(ctx, to); err != nil {
				return err
			}
			request.Return = to[0]
		}
		n, err := s.api.ChangeName(ctx, args[0], request)
		if err != nil {
			return about(args[0], err)
		}
		if request.Account != "" {
			all, _ := s.api.Buckets(ctx) // only for the warning
			for _, b := range all {
				if b.Website == n.IPNS && b.Account != cmp.Or(n.Account, "cluster") {
					s.note("warning: bucket %s may no longer update it; see \"underlay s3 give\"", b.Name)
				}
			}
		}
		return s.result(n, n.Label, done(n))
	})
}

func leadsAgain(n wire.Name) string { return n.Label + " leads to " + n.Current().Cid + " again" }

func namesRollbackCommand(g *globals) *cobra.Command {
	return g.changing(&cobra.Command{
		Use:   "rollback NAME [CID]",
		Short: "Go back to an earlier version",
		Long: "Make an earlier version current again, by default the one before the current. " +
			"\"underlay names log\" lists them.",
		Args: cobra.RangeArgs(1, 2),
	}, leadsAgain, func(args []string) (wire.NameRequest, error) {
		return wire.NameRequest{Return: append(args, wire.ReturnPrevious)[1]}, nil
	})
}

func namesRenameCommand(g *globals) *cobra.Command {
	return g.changing(&cobra.Command{
		Use:   "rename NAME NEW",
		Short: "Rename a name; its earlier address still works",
		Args:  cobra.ExactArgs(2),
	}, func(n wire.Name) string { return "renamed to " + n.Label },
		func(args []string) (wire.NameRequest, error) {
			return wire.NameRequest{Label: args[1]}, nil
		})
}

func namesSetCommand(g *globals) *cobra.Command {
	var title, hosts, keepFor string
	var keep int
	cmd := &cobra.Command{
		Use:     "set NAME",
		Short:   "Set the title and custom domains of a name, and which versions it keeps",
		Example: "  underlay names set --host=www.example.org --keep=30 my-site",
		Args:    cobra.ExactArgs(1),
	}
	flags := cmd.Flags()
	flags.StringVar(&hosts, "host", "", "`names` of hosts that lead here, separated by commas; empty "+
		"removes them")
	flags.StringVar(&title, "title", "", "display `text` of the name")
	flags.IntVar(&keep, "keep", 0, "keep this `number` of versions; 0 is the default, 10")
	flags.StringVar(&keepFor, "keep-for", "", "keep versions for this `time`, such as 90d; 0 is for "+
		"ever")
	done := func(n wire.Name) string {
		if hosts == "" {
			return "changed " + n.Label
		}
		return fmt.Sprintf("changed %s; \"underlay names check %[1]s\" shows the DNS records", n.Label)
	}
	return g.changing(cmd, done, func([]string) (r wire.NameRequest, err error) {
		r.Title = title
		if flags.Changed("host") {
			list := strings.FieldsFunc(hosts, func(c rune) bool { return c == ',' || c == ' ' })
			r.Hosts = &list
		}
		if flags.Changed("keep") {
			r.Keep = &keep
		}
		if flags.Changed("keep-for") {
			r.KeepFor = &keepFor
		}
		if r == (wire.NameRequest{}) {
			err = usagef("nothing to set: use --title, --host, --keep or --keep-for")
		}
		return r, err
	})
}

func namesDownCommand(g *globals) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "down NAME",
		Short: "Take a name down on all gateways at once",
		Long: "Take a name down on all gateways at once. Its addresses then answer that it is gone; " +
			"\"underlay names up\" brings it back. Copies that others have made stay where they are.",
		Args: cobra.ExactArgs(1),
	}
	content := cmd.Flags().Bool("content", false, "also deny the CIDs of all versions; needs the "+
		"scope admin")
	done := func(n wire.Name) string {
		return n.Label + " is down; copies that others have made stay where they are"
	}
	return g.changing(cmd, done, func([]string) (wire.NameRequest, error) {
		return wire.NameRequest{Gone: new(true), Content: *content}, nil
	})
}

func namesUpCommand(g *globals) *cobra.Command {
	gone := false
	return g.changing(&cobra.Command{
		Use:   "up NAME",
		Short: "Bring back a name that was taken down",
		Args:  cobra.ExactArgs(1),
	}, leadsAgain, func([]string) (wire.NameRequest, error) {
		return wire.NameRequest{Gone: &gone}, nil
	})
}

// removedName is the JSON output of names rm.
type removedName struct {
	Name    string `json:"name"`
	Removed bool   `json:"removed"`
}

func namesRemoveCommand(g *globals) *cobra.Command {
	return g.command(&cobra.Command{
		Use:               "rm NAME...",
		Short:             "Remove names with all their versions",
		Args:              cobra.MinimumNArgs(1),
		ValidArgsFunction: g.completing(offerNames),
	}, func(ctx context.Context, s *session, args []string) error {
		for _, name := range args {
			if err := s.api.RemoveName(ctx, name); err != nil {
				return about(name, err)
			}
			if err := s.result(removedName{name, true}, name, "removed "+printable(name)); err != nil {
				return err
			}
		}
		return nil
	})
}
