package accountscli

import (
	"cmp"
	"context"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/client"
	"github.com/underlay/underlay/internal/human"
)

// Credentials has the commands that tokens, users and S3 keys share.
type Credentials struct {
	*cli.Globals
	Kind client.Credentials
	Noun string // the singular noun for the kind, such as "token"
	// Headings are the headings of the first columns that ls prints, and Cells returns their contents.
	// The first column identifies the credential in commands.
	Headings []string
	Cells    func(client.Grant) []string
}

// Column is an extra column at the end of the table that the command ls prints.
type Column struct {
	Heading string
	Cell    func(client.Grant) string
}

// ListCommand returns the command ls, whose table ends with the given columns.
func (creds Credentials) ListCommand(last ...Column) *cobra.Command {
	return creds.ReadCommand(&cobra.Command{
		Use:   "ls",
		Short: "List " + creds.Noun + "s with their scopes, expiry and usage",
	}, func(ctx context.Context, s *cli.Session, _ []string) error {
		all, err := s.API.Grants(ctx, creds.Kind)
		if err != nil {
			return err
		}
		heads := append(creds.Headings, "SCOPES", "CREATED", "BY", "EXPIRES", "PINS", "BYTES")
		for _, c := range last {
			heads = append(heads, c.Heading)
		}
		s.BeginTable(heads...)
		for _, grant := range all {
			pins, bytes := quotaCells(grant.Quota)
			row := append(creds.Cells(grant), strings.Join(grant.Scopes, ","),
				human.Ago(grant.Created, time.Now()), cmp.Or(grant.Parent, grant.CreatedBy),
				human.Until(grant.Expires, time.Now()), pins, bytes)
			for _, c := range last {
				row = append(row, c.Cell(grant))
			}
			s.Row(grant, row[0], row...)
		}
		return nil
	})
}

// RemoveCommand returns the command rm, which revokes credentials.
func (creds Credentials) RemoveCommand() *cobra.Command {
	var force bool
	cmd := &cobra.Command{
		Use:               "rm " + creds.Headings[0] + "...",
		Short:             "Revoke " + creds.Noun + "s on all peers; their accounts keep their content",
		ValidArgsFunction: creds.Completion(creds.Completions),
	}
	cmd.Flags().BoolVar(&force, "force", false, "also revoke the last credential with the scope admin")
	return creds.WriteCommand(cmd, func(ctx context.Context, s *cli.Session, args []string) error {
		warnOfRemaining := creds.lookUpRemaining(ctx, s, args)
		var revoked []string
		defer func() { warnOfRemaining(revoked) }()
		for _, id := range args {
			if err := s.API.Revoke(ctx, creds.Kind, id, force); err != nil {
				return err // the error already names the credential
			}
			revoked = append(revoked, id)
			gone := cli.Removal{ID: id, Revoked: true}
			if creds.Kind == client.Users {
				gone.ID = ""
				gone.Name = id
			}
			if err := s.Result(gone, "", "revoked "+id); err != nil {
				return err
			}
		}
		return nil
	})
}

func (creds Credentials) updateCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:               "update " + creds.Headings[0],
		Short:             "Change the scopes, expiry or quota of a " + creds.Noun,
		ValidArgsFunction: creds.Completion(creds.Completions),
	}
	flags := AddCredentialFlags(cmd, true)
	if creds.Kind == client.Tokens {
		flags.addFilesFlag(cmd)
	}
	return creds.WriteCommand(cmd, func(ctx context.Context, s *cli.Session, args []string) error {
		change, err := flags.Change(false)
		if err != nil {
			return err
		}
		return creds.Put(ctx, s, args[0], change)
	})
}

// Put changes a credential, and prints the result.
func (creds Credentials) Put(ctx context.Context, s *cli.Session, id string,
	change client.GrantRequest) error {
	changed, err := s.API.Change(ctx, creds.Kind, id, change)
	if err != nil {
		return err // the error already names the credential
	}
	return s.Result(changed, "", "changed "+id)
}

// Completions returns shell completions: the IDs of tokens and S3 keys, or the names of users.
func (creds Credentials) Completions(ctx context.Context, s *cli.Session,
	_ string) (offers []cobra.Completion) {
	all, _ := s.API.Grants(ctx, creds.Kind)
	for _, grant := range all {
		offers = append(offers, cobra.CompletionWithDesc(creds.Cells(grant)[0],
			cli.Printable(grant.Name)))
	}
	return offers
}

func tokenCommand(g *cli.Globals) *cobra.Command {
	creds := Credentials{Globals: g, Kind: client.Tokens, Noun: "token",
		Headings: []string{"ID", "NAME"},
		Cells:    func(c client.Grant) []string { return []string{c.ID, c.Name} }}
	return cli.CommandGroup(&cobra.Command{
		Use:   "token",
		Short: "Create, list, change and revoke access tokens",
		Long: "Create, list, change and revoke access tokens. As soon as a token or user exists, every " +
			"request needs a credential. The first one must therefore have the scope admin, unless " +
			"the settings have an admin token. The scopes are read, pin, add and admin.",
	}, tokenCreateCommand(g), creds.ListCommand(Column{"FILES", filesCell}), creds.updateCommand(),
		creds.RemoveCommand(), tokenSelfCommand(g))
}

// filesCell says whether a token may change the shared files.
func filesCell(token client.Grant) string {
	if token.ChangesFiles() {
		return "yes"
	}
	return "no"
}

func tokenCreateCommand(g *cli.Globals) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "create NAME",
		Short: "Create a token and print it",
		Long: "Create a token and print it. It cannot be shown again, because the cluster keeps only " +
			"its hash. NAME is a label for people. A token with the name of a revoked one replaces " +
			"it and owns the same pins and names; if that account has private objects, name it with " +
			"--for. Any other token gets a new account, unless --for " +
			"chooses one. Content that was added without a credential belongs to the account cluster. " +
			"--quiet prints only the token.",
		Example: "  underlay token create --scope=admin --for cluster owner\n" +
			"  export UNDERLAY_TOKEN=$(underlay token create -q --scope=add,pin ci)\n" +
			"  underlay token create --scope=add,pin --for ci-website runner\n" +
			"  underlay token create --scope=add --max-pins=1000 --max-bytes=50GB uploads",
	}
	flags := AddCredentialFlags(cmd, false)
	flags.addFilesFlag(cmd)
	return g.WriteCommand(cmd, func(ctx context.Context, s *cli.Session, args []string) error {
		wanted, err := flags.Request(args[0])
		if err != nil {
			return err
		}
		// If listing the accounts fails, the token is still created. The list only serves a warning about
		// the token's account.
		accounts, _ := s.API.Accounts(ctx)
		made, err := s.API.Grant(ctx, client.Tokens, wanted)
		if err != nil {
			return err
		}
		if text := human.AccountOfToken(made, accounts); text != "" && wanted.For == "" {
			s.Warn("%s", cli.Printable(text))
		}
		if s.JSON {
			return s.PrintJSON(made)
		}
		s.Printf("%s", made.Token)
		s.Note("this token has the ID %s and is not shown again", made.ID)
		return nil
	})
}

func tokenSelfCommand(g *cli.Globals) *cobra.Command {
	return g.ReadCommand(&cobra.Command{
		Use:   "self",
		Short: "Show your own identity, scopes and usage",
	}, func(ctx context.Context, s *cli.Session, _ []string) error {
		self, err := s.API.Self(ctx)
		switch {
		case err != nil:
			return err
		case s.JSON:
			return s.PrintJSON(self)
		}
		s.Printf("%s: %s, expires %s", cli.Printable(cli.JoinWords(self.Kind, self.ID, self.Name)),
			strings.Join(self.Scopes, ","), human.Until(self.Expires, time.Now()))
		if self.Used != nil {
			pins, bytes := quotaCells(self.Quota)
			s.Printf("pins: %s, size: %s", pins, bytes)
		}
		return nil
	})
}
