package sitescli

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/internal/human"
)

func namesHistoryCommand(g *cli.Globals) *cobra.Command {
	cmd := &cobra.Command{
		Use:        "history [NAME]",
		SuggestFor: []string{"log"},
		Short:      "List the changes, or the versions of a name, latest first",
	}
	versions := cmd.Flags().Bool("versions", false, "list the versions that the name keeps")
	return g.ReadCommand(cmd, func(ctx context.Context, s *cli.Session, args []string) error {
		switch {
		case !*versions:
			return listChanges(ctx, s, args)
		case len(args) == 0:
			return cli.Usagef("--versions needs a name; \"underlay names ls\" lists them")
		}
		return listVersions(ctx, s, args)
	})
}

func listChanges(ctx context.Context, s *cli.Session, args []string) error {
	changes, err := s.API.NameHistory(ctx, append(args, "")[0])
	if err != nil {
		return err
	}
	s.BeginTable("WHEN", "WHO", "WHAT", "CID")
	accounts := s.AccountNames(ctx)
	for _, c := range changes {
		what := cli.Printable(c.Action(accounts) + " " + c.Title)
		s.Row(c, c.Did+" "+cli.Printable(c.Title), human.Ago(c.At, time.Now()),
			cli.AccountCell(accounts, c.By), cli.WithPerson(what, c.Author(accounts), accounts.Of(c.By)),
			c.Cid)
	}
	return nil
}

func listVersions(ctx context.Context, s *cli.Session, args []string) error {
	n, err := s.API.Name(ctx, args[0])
	if err != nil {
		return cli.PrefixError(args[0], err)
	}
	accounts := s.AccountNames(ctx)
	header := []string{"CID", "PUBLISHED", "BY", "STATE"}
	hasNotes := func(v api.Version) bool { return notesOnVersion(v, accounts) != "" }
	if slices.ContainsFunc(n.Versions, hasNotes) {
		header = append(header, "NOTES")
	}
	s.BeginTable(header...)
	for _, v := range n.Versions {
		state := ""
		switch {
		case v.Denied:
			state = "denied"
		case v.Preview:
			state = "preview at " + s.AddressOfVersion(n, v)
		case v == n.Current() && n.Gone == nil:
			state = "current"
		}
		cells := []string{cmp.Or(v.Path, v.Cid), human.Ago(v.At, time.Now()),
			cli.AccountCell(accounts, v.By), state, notesOnVersion(v, accounts)}
		s.Row(v, v.Cid, cells[:len(header)]...)
	}
	return nil
}

// notesOnVersion says who published a version, and who put it live later.
func notesOnVersion(v api.Version, accounts api.AccountNames) string {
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
