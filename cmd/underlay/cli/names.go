package cli

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/human"
)

func namesCommand(g *globals) *cobra.Command {
	cmd := commandGroup(&cobra.Command{
		Use:   "names",
		Short: "Manage the names of published content",
		Long: "Manage the names of published content. \"underlay publish\" creates them. A NAME may " +
			"also be one of its host names, or its IPNS name.",
	}, namesLogCommand(g), namesRollbackCommand(g), namesRenameCommand(g), namesSetCommand(g),
		namesCheckCommand(g), namesShareCommand(g), namesUnshareCommand(g), namesGiveCommand(g),
		namesHistoryCommand(g), namesDownCommand(g), namesUpCommand(g), namesRemoveCommand(g),
		namesExportCommand(g))
	for _, takesName := range cmd.Commands() {
		takesName.ValidArgsFunction = g.completing(offerNames)
	}
	cmd.AddCommand(namesListCommand(g))
	return cmd
}

func namesListCommand(g *globals) *cobra.Command {
	return g.reading(&cobra.Command{
		Use:   "ls",
		Short: "List the names",
	}, func(ctx context.Context, s *session, _ []string) error {
		all, err := s.api.Names(ctx)
		if err != nil {
			return err
		}
		copies := copiesColumn(slices.ContainsFunc(all,
			func(n wire.Name) bool { return n.Copies != nil }))
		accounts := s.accountNames(ctx)
		header := copies.cells("NAME", "CHANGED", "BY", "VERSIONS", "COPIES", "ADDRESS")
		hasNotes := slices.ContainsFunc(all, func(n wire.Name) bool { return notesOn(n, accounts) != "" })
		if hasNotes {
			header = append(header, "NOTES")
		}
		s.columns(header...)
		for _, n := range all {
			changed := n.Current().Latest()
			address := s.addressOf(n)
			if n.Gone != nil {
				address = "taken down"
			}
			cells := copies.cells(n.Label, human.Ago(changed.At, time.Now()),
				accountCell(accounts, changed.By), strconv.Itoa(len(n.Versions)),
				ownCopies(n.Copies), address)
			if hasNotes {
				cells = append(cells, notesOn(n, accounts))
			}
			s.row(n, n.Label, cells...)
		}
		return nil
	})
}

// notesOn describes the settings that few names have, and the person behind the last change.
func notesOn(n wire.Name, accounts wire.AccountNames) string {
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

func namesLogCommand(g *globals) *cobra.Command {
	return g.reading(&cobra.Command{
		Use:   "log NAME",
		Short: "List the versions of a name, latest first",
	}, func(ctx context.Context, s *session, args []string) error {
		n, err := s.api.Name(ctx, args[0])
		if err != nil {
			return about(args[0], err)
		}
		accounts := s.accountNames(ctx)
		header := []string{"CID", "PUBLISHED", "BY", "STATE"}
		hasNotes := func(v wire.Version) bool { return notesOnVersion(v, accounts) != "" }
		if slices.ContainsFunc(n.Versions, hasNotes) {
			header = append(header, "NOTES")
		}
		s.columns(header...)
		for _, v := range n.Versions {
			state := ""
			switch {
			case v.Denied:
				state = "denied"
			case v.Preview:
				state = "preview at " + s.addressOfVersion(n, v)
			case v == n.Current() && n.Gone == nil:
				state = "current"
			}
			cells := []string{cmp.Or(v.Path, v.Cid), human.Ago(v.At, time.Now()),
				accountCell(accounts, v.By), state, notesOnVersion(v, accounts)}
			s.row(v, v.Cid, cells[:len(header)]...)
		}
		return nil
	})
}

// notesOnVersion names the person who has published a version, and who has made it current later.
func notesOnVersion(v wire.Version, accounts wire.AccountNames) string {
	var notes []string
	if v.Person != "" {
		notes = append(notes, "published by "+v.Person)
	}
	if made := v.MadeCurrent; !made.At.IsZero() {
		notes = append(notes, fmt.Sprintf("put live by %s %s", accounts.Author(made.By, made.Person),
			human.Ago(made.At, time.Now())))
	}
	return strings.Join(notes, "; ")
}

func namesHistoryCommand(g *globals) *cobra.Command {
	return g.reading(&cobra.Command{
		Use:   "history [NAME]",
		Short: "List who changed what, latest first",
	}, func(ctx context.Context, s *session, args []string) error {
		changes, err := s.api.NameHistory(ctx, append(args, "")[0])
		if err != nil {
			return err
		}
		s.columns("WHEN", "WHO", "WHAT", "CID")
		accounts := s.accountNames(ctx)
		for _, c := range changes {
			what := printable(c.Action(accounts) + " " + c.Title)
			s.row(c, c.Did+" "+printable(c.Title), human.Ago(c.At, time.Now()),
				accountCell(accounts, c.By), withPerson(what, c.Author(accounts), accounts.Of(c.By)), c.Cid)
		}
		return nil
	})
}

func namesCheckCommand(g *globals) *cobra.Command {
	return g.command(&cobra.Command{
		Use:   "check NAME",
		Short: "Show and check the DNS records for the custom domains of a name",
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
				text = "✗ " + printable(d.Text)
				failed = fmt.Errorf("%s does not work yet", d.Host)
				for _, r := range d.Records {
					text += fmt.Sprintf("\n    %s.  %s  %s", r.Name, r.Type, r.Value)
				}
			}
			if err := s.result(d, d.State, text); err != nil {
				return err
			}
		}
		s.warnTakenDown(ctx, args[0])
		return failed
	})
}

// warnTakenDown warns if visitors do not get a name's content, however right its domains are.
func (s *session) warnTakenDown(ctx context.Context, name string) {
	switch n, err := s.api.Name(ctx, name); {
	case err != nil: // only for warnings
	case n.Gone != nil:
		s.warn("warning: %s is taken down, so visitors get an error page; \"underlay names up %s\" "+
			"brings it back", n.Label, n.Label)
	default:
		s.warnDenied(ctx, "/ipns/"+n.IPNS)
	}
}

func namesGiveCommand(g *globals) *cobra.Command {
	return g.command(&cobra.Command{
		Use:   "give NAME ACCOUNT",
		Short: "Transfer a name to another account, with its versions and its key",
	}, func(ctx context.Context, s *session, args []string) error {
		return s.changeName(ctx, args[0], wire.NameRequest{Account: args[1]}, func(n wire.Name) string {
			owner := cmp.Or(n.Account, wire.OperatorID)
			for _, b := range s.bucketsOf(ctx, n) {
				if b.Account != owner {
					s.note("warning: bucket %s may no longer update it; see \"underlay s3 give\"", b.Name)
				}
			}
			return n.Label + " belongs to " + printable(s.accountNames(ctx)(owner))
		})
	})
}

// bucketsOf returns the buckets that a name follows, as far as the caller may list them.
func (s *session) bucketsOf(ctx context.Context, n wire.Name) []wire.Bucket {
	all, _ := s.api.Buckets(ctx) // only for warnings
	return slices.DeleteFunc(all, func(b wire.Bucket) bool { return b.Website != n.IPNS })
}

// changeName makes one change to a name, and prints the text that done returns.
func (s *session) changeName(ctx context.Context, name string, change wire.NameRequest,
	done func(wire.Name) string) error {
	n, err := s.api.ChangeName(ctx, name, change)
	if err != nil {
		return about(name, err)
	}
	return s.result(n, n.Label, done(n))
}

func leadsNow(n wire.Name) string {
	return n.Label + " now leads to " + cmp.Or(n.Current().Cid, n.Current().Path)
}

func namesRollbackCommand(g *globals) *cobra.Command {
	return g.command(&cobra.Command{
		Use:   "rollback NAME [CID]",
		Short: "Go back to an earlier version",
		Long: "Make an earlier version current again, by default the one before the current. " +
			"\"underlay names log\" lists them.",
	}, func(ctx context.Context, s *session, args []string) error {
		done := func(n wire.Name) string {
			for _, b := range s.bucketsOf(ctx, n) {
				s.note("warning: %s follows the bucket %s, whose next change replaces this version",
					n.Label, b.Name)
			}
			return leadsNow(n)
		}
		if len(args) == 1 || args[1] == wire.ReturnPrevious {
			return s.changeName(ctx, args[0], wire.NameRequest{Return: wire.ReturnPrevious}, done)
		}
		if err := s.replaceNames(ctx, args[1:]); err != nil {
			return err
		}
		return s.changeName(ctx, args[0], wire.NameRequest{Return: args[1]}, done)
	})
}

func namesRenameCommand(g *globals) *cobra.Command {
	return g.command(&cobra.Command{
		Use:   "rename NAME NEW",
		Short: "Rename a name; its earlier address still works",
	}, func(ctx context.Context, s *session, args []string) error {
		return s.changeName(ctx, args[0], wire.NameRequest{Label: args[1]},
			func(n wire.Name) string { return "renamed to " + n.Label })
	})
}

func namesSetCommand(g *globals) *cobra.Command {
	var r wire.NameRequest
	var hosts, keepFor string
	var keep int
	var spa bool
	cmd := &cobra.Command{
		Use:     "set NAME",
		Short:   "Set the title, custom domains, kept versions and other settings of a name",
		Example: "  underlay names set --host=www.example.org --keep=30 my-site",
	}
	flags := cmd.Flags()
	flags.StringVar(&hosts, "host", "", "all `names` of hosts that lead here, separated by commas; "+
		"replaces the current list, and empty removes it")
	flags.StringVar(&r.Title, "title", "", "display `text` of the name")
	flags.IntVar(&keep, "keep", 0, "keep this `number` of versions; 0 is the default, 10")
	flags.StringVar(&keepFor, "keep-for", "",
		"keep versions for this `time`, such as 90d; 0: forever")
	flags.BoolVar(&spa, "spa", false, "serve index.html for pages that have no file, as a "+
		"single-page app needs; --spa=false ends that")
	done := func(n wire.Name) string {
		text := "changed " + n.Label
		if n.SPA {
			text += ", a single-page app"
		}
		if hosts != "" {
			text += fmt.Sprintf("; \"underlay names check %s\" shows the DNS records", n.Label)
		}
		return text
	}
	return g.command(cmd, func(ctx context.Context, s *session, args []string) error {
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
		if r == (wire.NameRequest{}) {
			return usagef("nothing to set: use --title, --host, --keep, --keep-for or --spa")
		}
		if r.Hosts != nil {
			return s.replaceHosts(ctx, args[0], r, done)
		}
		return s.changeName(ctx, args[0], r, done)
	})
}

// replaceHosts is changeName for a new list of hosts. It warns about the hosts that it removes.
func (s *session) replaceHosts(ctx context.Context, name string, change wire.NameRequest,
	done func(wire.Name) string) error {
	before, unknown := s.api.Name(ctx, name)
	return s.changeName(ctx, name, change, func(n wire.Name) string {
		removed := slices.DeleteFunc(before.Hosts,
			func(host string) bool { return slices.Contains(n.Hosts, host) })
		switch {
		case unknown != nil:
			s.warn("warning: --host has replaced the earlier hosts, which are unknown: %s", unknown)
		case len(removed) > 0:
			s.warn("warning: removed %s, because --host replaces the list. To keep all hosts, run\n"+
				"  underlay names set --host=%s %s", strings.Join(removed, ", "),
				strings.Join(slices.Concat(removed, n.Hosts), ","), n.Label)
		}
		return done(n)
	})
}

func namesDownCommand(g *globals) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "down NAME",
		Short: "Take a name down on all gateways at once",
		Long: "Take a name down on all gateways at once. Its addresses then report that it is gone; " +
			"\"underlay names up\" brings it back. Copies made by others are not affected.",
	}
	content := cmd.Flags().Bool("content", false, "also deny the CIDs of all versions; needs the "+
		"scope admin")
	done := func(n wire.Name) string {
		return n.Label + " is down; copies made by others are not affected"
	}
	return g.command(cmd, func(ctx context.Context, s *session, args []string) error {
		return s.changeName(ctx, args[0], wire.NameRequest{Gone: new(true), Content: *content}, done)
	})
}

func namesUpCommand(g *globals) *cobra.Command {
	return g.command(&cobra.Command{
		Use:   "up NAME",
		Short: "Bring back a name that was taken down",
	}, func(ctx context.Context, s *session, args []string) error {
		return s.changeName(ctx, args[0], wire.NameRequest{Gone: new(false)}, leadsNow)
	})
}

func namesRemoveCommand(g *globals) *cobra.Command {
	return g.command(&cobra.Command{
		Use:   "rm NAME...",
		Short: "Remove names with all their versions",
	}, func(ctx context.Context, s *session, args []string) error {
		for _, name := range args {
			if err := s.api.RemoveName(ctx, name); err != nil {
				return about(name, err)
			}
			if err := s.result(removal{Name: name, Removed: true}, name,
				"removed "+printable(name)); err != nil {
				return err
			}
		}
		return nil
	})
}
