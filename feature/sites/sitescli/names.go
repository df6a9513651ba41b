package sitescli

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/internal/parse"
)

func namesCommand(g *cli.Globals) *cobra.Command {
	cmd := cli.CommandGroup(&cobra.Command{
		Use:   "names",
		Short: "Manage the names of published content",
		Long: "Manage the names of published content. \"underlay publish\" creates them. A NAME may " +
			"also be one of its host names, or its IPNS name.",
	}, namesRollbackCommand(g), namesRenameCommand(g), namesSetCommand(g),
		namesCheckCommand(g), namesShareCommand(g), namesUnshareCommand(g), namesGiveCommand(g),
		namesHistoryCommand(g), namesDownCommand(g), namesUpCommand(g), namesRemoveCommand(g),
		namesExportCommand(g))
	for _, takesName := range cmd.Commands() {
		takesName.ValidArgsFunction = g.Completion(completeNames)
	}
	cmd.AddCommand(namesListCommand(g))
	return cmd
}

func namesListCommand(g *cli.Globals) *cobra.Command {
	return g.ReadCommand(&cobra.Command{
		Use:   "ls",
		Short: "List the names",
	}, func(ctx context.Context, s *cli.Session, _ []string) error {
		all, err := s.API.Names(ctx)
		if err != nil {
			return err
		}
		copies := cli.CopiesColumn(slices.ContainsFunc(all,
			func(n api.Name) bool { return n.Copies != nil }))
		accounts := s.AccountNames(ctx)
		header := copies.Cells("NAME", "CHANGED", "BY", "VERSIONS", "COPIES", "ADDRESS")
		hasNotes := slices.ContainsFunc(all, func(n api.Name) bool { return notesOn(n, accounts) != "" })
		if hasNotes {
			header = append(header, "NOTES")
		}
		s.BeginTable(header...)
		for _, n := range all {
			changed := n.Current().Latest()
			address := s.AddressOf(n)
			if n.Gone != nil {
				address = "taken down"
			}
			cells := copies.Cells(n.Label, human.Ago(changed.At, time.Now()),
				cli.AccountCell(accounts, changed.By), strconv.Itoa(len(n.Versions)),
				cli.FormatCopies(n.Copies), address)
			if hasNotes {
				cells = append(cells, notesOn(n, accounts))
			}
			s.Row(n, n.Label, cells...)
		}
		return nil
	})
}

// notesOn describes a name's uncommon settings, and names the person who last changed it, if known.
func notesOn(n api.Name, accounts api.AccountNames) string {
	var notes []string
	if n.SPA {
		notes = append(notes, "single-page app")
	}
	if len(n.Editors) > 0 {
		notes = append(notes, sharedWith(n, accounts))
	}
	if person := n.Current().Latest().Person; person != "" {
		notes = append(notes, "changed by "+person)
	}
	return strings.Join(notes, "; ")
}

func namesCheckCommand(g *cli.Globals) *cobra.Command {
	return g.WriteCommand(&cobra.Command{
		Use:   "check NAME",
		Short: "Show and check the DNS records for the custom domains of a name",
	}, func(ctx context.Context, s *cli.Session, args []string) (failed error) {
		domains, err := s.API.CheckDomains(ctx, args[0])
		if err != nil {
			return cli.PrefixError(args[0], err)
		}
		if len(domains) == 0 {
			s.Note("%s has no custom domain; \"underlay names set --host\" adds one", args[0])
		}
		for _, d := range domains {
			text := "✓ " + d.URL
			if d.State != api.DomainWorks {
				text = "✗ " + cli.Printable(d.Text)
				failed = fmt.Errorf("%s does not work yet", d.Host)
				for _, r := range d.Records {
					text += fmt.Sprintf("\n    %s.  %s  %s", r.Name, r.Type, r.Value)
				}
			}
			if err := s.Result(d, d.State, text); err != nil {
				return err
			}
		}
		warnTakenDown(ctx, s, args[0])
		return failed
	})
}

// warnTakenDown warns if a name is taken down or denied, so that visitors cannot get its content.
func warnTakenDown(ctx context.Context, s *cli.Session, name string) {
	switch n, err := s.API.Name(ctx, name); {
	case err != nil: // if the name cannot be read, no warning is printed
	case n.Gone != nil:
		s.Warn("warning: %s is taken down, so visitors get an error page; \"underlay names up %s\" "+
			"brings it back", n.Label, n.Label)
	default:
		warnDenied(ctx, s, "/ipns/"+n.IPNS)
	}
}

func namesGiveCommand(g *cli.Globals) *cobra.Command {
	return g.WriteCommand(&cobra.Command{
		Use:   "give NAME ACCOUNT",
		Short: "Transfer a name to another account, with its versions and its key",
	}, func(ctx context.Context, s *cli.Session, args []string) error {
		return changeName(ctx, s, args[0], api.NameRequest{Account: args[1]}, func(n api.Name) string {
			owner := cmp.Or(n.Account, api.OperatorID)
			for _, b := range bucketsOf(ctx, s, n) {
				if b.Account != owner {
					s.Note("warning: bucket %s may no longer update it; see \"underlay s3 give\"", b.Name)
				}
			}
			return n.Label + " belongs to " + cli.Printable(s.AccountNames(ctx)(owner))
		})
	})
}

// bucketsOf returns the buckets that are published as a name, among those the caller may list.
func bucketsOf(ctx context.Context, s *cli.Session, n api.Name) []api.Bucket {
	all, _ := s.API.Buckets(ctx) // on an error the list is empty, which only suppresses a warning
	return slices.DeleteFunc(all, func(b api.Bucket) bool { return b.Website != n.IPNS })
}

// changeName makes one change to a name, and prints the message that the callback done returns.
func changeName(ctx context.Context, s *cli.Session, name string, change api.NameRequest,
	done func(api.Name) string) error {
	n, err := s.API.ChangeName(ctx, name, change)
	if err != nil {
		return cli.PrefixError(name, err)
	}
	return s.Result(n, n.Label, done(n))
}

func currentVersionText(n api.Name) string {
	return n.Label + " now leads to " + cmp.Or(n.Current().Cid, n.Current().Path)
}

func namesRollbackCommand(g *cli.Globals) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "rollback NAME [CID]",
		Short: "Go back to an earlier version",
		Long: "Make an earlier version current again, by default the one before the current. " +
			"\"underlay names history --versions\" lists them.",
	}
	yes := cmd.Flags().BoolP("yes", "y", false, "even if that ends a takedown, or exposes protected "+
		"files")
	return g.WriteCommand(cmd, func(ctx context.Context, s *cli.Session, args []string) error {
		done := func(n api.Name) string {
			for _, b := range bucketsOf(ctx, s, n) {
				s.Note("warning: %s follows the bucket %s, whose next change replaces this version",
					n.Label, b.Name)
			}
			return currentVersionText(n)
		}
		change := api.NameRequest{Return: api.ReturnPrevious, Force: *yes}
		if len(args) > 1 && args[1] != api.ReturnPrevious {
			if err := s.ReplaceNames(ctx, args[1:]); err != nil {
				return err
			}
			change.Return = args[1]
		}
		return changeName(ctx, s, args[0], change, done)
	})
}

func namesRenameCommand(g *cli.Globals) *cobra.Command {
	return g.WriteCommand(&cobra.Command{
		Use:   "rename NAME NEW",
		Short: "Rename a name; its earlier address still works",
	}, func(ctx context.Context, s *cli.Session, args []string) error {
		return changeName(ctx, s, args[0], api.NameRequest{Label: args[1]},
			func(n api.Name) string { return "renamed to " + n.Label })
	})
}

func namesSetCommand(g *cli.Globals) *cobra.Command {
	var r api.NameRequest
	var hosts, keepFor string
	var keep int
	var spa, force bool
	cmd := &cobra.Command{
		Use:     "set NAME",
		Short:   "Set the title, custom domains, kept versions and other settings of a name",
		Example: "  underlay names set --host=www.example.org --keep=30 my-site",
	}
	flags := cmd.Flags()
	flags.StringVar(&hosts, "host", "", "all `names` of hosts that lead here, separated by commas")
	flags.BoolVar(&force, "force", false, "remove the hosts that --host leaves out")
	flags.StringVar(&r.Title, "title", "", "display `text` of the name")
	flags.IntVar(&keep, "keep", 0, "keep this `number` of versions; 0 is the default, 10")
	flags.StringVar(&keepFor, "keep-for", "",
		"keep versions for this `time`, such as 90d; 0: forever")
	flags.BoolVar(&spa, "spa", false, "serve 200.html or index.html for pages that have no file, "+
		"as a single-page app needs; --spa=false ends that")
	done := func(n api.Name) string {
		text := "changed " + n.Label
		if n.SPA {
			text += ", a single-page app"
		}
		if hosts != "" {
			text += fmt.Sprintf("; \"underlay names check %s\" shows the DNS records", n.Label)
		}
		return text
	}
	return g.WriteCommand(cmd, func(ctx context.Context, s *cli.Session, args []string) error {
		if flags.Changed("host") {
			r.Hosts = new(strings.FieldsFunc(hosts, func(c rune) bool { return c == ',' || c == ' ' }))
		}
		if flags.Changed("keep") {
			r.Keep = &keep
		}
		if flags.Changed("keep-for") {
			r.KeepFor = &keepFor
		}
		if flags.Changed("spa") {
			r.SPA = &spa
		}
		if r == (api.NameRequest{}) {
			return cli.Usagef("nothing to set: use --title, --host, --keep, --keep-for or --spa")
		}
		if r.Hosts != nil && !force {
			if err := refuseLostHosts(ctx, s, args[0], *r.Hosts); err != nil {
				return err
			}
		}
		return changeName(ctx, s, args[0], r, done)
	})
}

// refuseLostHosts returns an error if a new list lacks a host of a name. Its visitors would lose
// the website, and any other account could claim it.
func refuseLostHosts(ctx context.Context, s *cli.Session, name string, hosts []string) error {
	n, err := s.API.Name(ctx, name)
	if err != nil {
		return cli.PrefixError(name, err)
	}
	lost := slices.DeleteFunc(n.Hosts, func(old string) bool {
		return slices.ContainsFunc(hosts, func(given string) bool {
			host, _ := parse.Host(given) // the peer refuses an invalid one
			return host == old
		})
	})
	if len(lost) == 0 {
		return nil
	}
	return fmt.Errorf("this would remove %s from %s; keep all hosts with --host=%s, or add --force",
		strings.Join(lost, ", "), n.Label, strings.Join(slices.Concat(lost, hosts), ","))
}

func namesDownCommand(g *cli.Globals) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "down NAME",
		Short: "Take a name down on all gateways at once",
		Long: "Take a name down on all gateways at once. Its addresses then report that it is gone; " +
			"\"underlay names up\" brings it back. Copies made by others are not affected.",
	}
	content := cmd.Flags().Bool("content", false, "also deny the CIDs of all versions; needs the "+
		"scope admin")
	done := func(n api.Name) string {
		return n.Label + " is down; copies made by others are not affected"
	}
	return g.WriteCommand(cmd, func(ctx context.Context, s *cli.Session, args []string) error {
		return changeName(ctx, s, args[0], api.NameRequest{Gone: new(true), Content: *content}, done)
	})
}

func namesUpCommand(g *cli.Globals) *cobra.Command {
	return g.WriteCommand(&cobra.Command{
		Use:   "up NAME",
		Short: "Bring back a name that was taken down",
	}, func(ctx context.Context, s *cli.Session, args []string) error {
		return changeName(ctx, s, args[0], api.NameRequest{Gone: new(false)}, currentVersionText)
	})
}

func namesRemoveCommand(g *cli.Globals) *cobra.Command {
	return g.WriteCommand(&cobra.Command{
		Use:   "rm NAME...",
		Short: "Remove names with all their versions",
	}, func(ctx context.Context, s *cli.Session, args []string) error {
		for _, name := range args {
			if err := s.API.RemoveName(ctx, name); err != nil {
				return cli.PrefixError(name, err)
			}
			if err := s.Result(cli.Removal{Name: name, Removed: true}, name,
				"removed "+cli.Printable(name)); err != nil {
				return err
			}
		}
		return nil
	})
}

// completeNames returns the published names as shell completions.
func completeNames(ctx context.Context, s *cli.Session, _ string) (offers []cobra.Completion) {
	all, _ := s.API.Names(ctx)
	for _, n := range all {
		offers = append(offers, n.Label)
	}
	return offers
}
