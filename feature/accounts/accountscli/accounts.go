package accountscli

import (
	"cmp"
	"context"
	"errors"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/internal/human"
)

func accountCommand(g *cli.Globals) *cobra.Command {
	return cli.CommandGroup(&cobra.Command{
		Use:   "account",
		Short: "List and rename accounts, and count or transfer what they own",
		Long: "Pins, names, buckets, IPNS keys and files belong to accounts. Tokens, users and S3 keys " +
			"act for them; \"underlay token create --for NAME\" makes one. Commands take the name or ID " +
			"of an account.",
	}, g.ReadCommand(&cobra.Command{
		Use:   "ls",
		Short: "List accounts with their credentials and quotas",
	}, listAccounts), g.ReadCommand(&cobra.Command{
		Use:   "usage",
		Short: "Count the pins and bytes that each account stores",
		Long: "Count the pins and bytes that each account stores, with or without a quota. The peer " +
			"reads all pins for that. UNMEASURED is the number of pins of unknown size, and FILES the " +
			"size of the account's \"ipfs files\".",
	}, showUsage), g.WriteCommand(&cobra.Command{
		Use:   "rename ACCOUNT NAME",
		Short: "Rename an account; it keeps its ID, content and credentials",
	}, renameAccount), g.WriteCommand(&cobra.Command{
		Use:   "give FROM TO",
		Short: "Transfer everything an account owns to another",
		Long: "Transfer everything an account owns to another. Content and published addresses stay " +
			"available, and share links end. Credentials stay with their account. The operator has the " +
			"ID cluster. If the command is interrupted, repeat it.",
		Example: "  underlay account give ann ci-website",
	}, giveAccount), g.WriteCommand(&cobra.Command{
		Use:       "tenants [on|off]",
		Short:     "Show or change whether accounts see only what they own",
		ValidArgs: []string{"on", "off"},
		Args:      cobra.MatchAll(cobra.MaximumNArgs(1), cobra.OnlyValidArgs),
	}, switchTenants))
}

func listAccounts(ctx context.Context, s *cli.Session, _ []string) error {
	all, err := s.API.Accounts(ctx)
	if err != nil {
		return err
	}
	s.BeginTable("NAME", "ID", "PINS", "BYTES", "CREDENTIALS")
	for _, a := range all {
		pins, size := quotaCells(a.Quota)
		credentials := cmp.Or(strings.Join(a.Credentials, ", "), "none")
		s.Row(a, a.ID, a.Name, a.ID, pins, size, credentials)
	}
	s.EndTable()
	if s.HumanOutput() {
		s.Note(`PINS and BYTES are the use of quotas; "underlay account usage" counts all content`)
	}
	return nil
}

func showUsage(ctx context.Context, s *cli.Session, _ []string) error {
	all, err := s.API.AccountUsage(ctx)
	if err != nil {
		return err
	}
	s.BeginTable("NAME", "ID", "PINS", "UNMEASURED", "BYTES", "FILES")
	for _, a := range all {
		s.Row(a, a.ID, a.Name, a.ID, strconv.FormatUint(a.Pins, 10),
			strconv.FormatUint(a.Unmeasured, 10), human.SizeAtLeast(a.Bytes, a.Unmeasured > 0),
			human.SizeAtLeast(a.FileBytes, a.FilesUnmeasured))
	}
	return nil
}

func renameAccount(ctx context.Context, s *cli.Session, args []string) error {
	if args[1] == "" {
		return cli.UsageError{Err: errors.New("the new name is empty")}
	}
	now, err := s.API.ChangeAccount(ctx, args[0], api.AccountRequest{Name: args[1]})
	if err != nil {
		return err
	}
	return s.Result(now, "", "renamed "+args[0]+" to "+now.Name)
}

func giveAccount(ctx context.Context, s *cli.Session, args []string) error {
	given, err := s.API.Give(ctx, args[0], args[1])
	if err != nil {
		return err
	}
	return s.Result(given, "", "transferred to "+args[1]+" ("+given.Summary()+")")
}

func switchTenants(ctx context.Context, s *cli.Session, args []string) (err error) {
	var now api.Tenants
	if len(args) == 0 {
		now, err = s.API.Tenants(ctx)
	} else {
		now, err = s.API.SetTenants(ctx, args[0] == "on")
	}
	if err != nil {
		return err
	}
	if !now.On {
		return s.Result(now, "off", "off: accounts see each other's pins and share one tree of files")
	}
	if len(now.Peers) > 0 {
		s.Note("access.tenants is in the settings of %s", strings.Join(now.Peers, ", "))
	}
	return s.Result(now, "on", "on: accounts without the scope admin see only what they own")
}
