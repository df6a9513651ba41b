package sitescli

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/cli"
)

func namesShareCommand(g *cli.Globals) *cobra.Command {
	return g.WriteCommand(&cobra.Command{
		Use:   "share NAME ACCOUNT",
		Short: "Let another account edit a name",
		Long: "Let another account edit a name. Editors publish versions and previews, and roll back. " +
			"The versions count toward the owner's quota. Only the owner renames the name, changes its " +
			"domains, takes it down, shares it or removes it.",
	}, func(ctx context.Context, s *cli.Session, args []string) error {
		return changeEditors(ctx, s, args[0], api.NameRequest{Share: args[1]})
	})
}

func namesUnshareCommand(g *cli.Globals) *cobra.Command {
	return g.WriteCommand(&cobra.Command{
		Use:   "unshare NAME ACCOUNT",
		Short: "Stop an account from editing a name; its versions stay",
	}, func(ctx context.Context, s *cli.Session, args []string) error {
		return changeEditors(ctx, s, args[0], api.NameRequest{Unshare: args[1]})
	})
}

// changeEditors adds or removes an editor, and prints all of them.
func changeEditors(ctx context.Context, s *cli.Session, name string, r api.NameRequest) error {
	return changeName(ctx, s, name, r, func(n api.Name) string {
		return n.Label + " is " + cli.Printable(sharedWith(n, s.AccountNames(ctx)))
	})
}

// sharedWith lists the editors of a name.
func sharedWith(n api.Name, accounts api.AccountNames) string {
	if len(n.Editors) == 0 {
		return "shared with nobody"
	}
	var editors []string
	for _, id := range n.Editors {
		editors = append(editors, accounts.Of(id))
	}
	return "shared with " + strings.Join(editors, ", ")
}
