package accountscli

import (
	"context"
	"fmt"
	"io"
	"os"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/client"
	"github.com/underlay/underlay/internal/textfile"
)

func userCommand(g *cli.Globals) *cobra.Command {
	creds := Credentials{Globals: g, Kind: client.Users, Noun: "user", Headings: []string{"NAME"},
		Cells: func(c client.Grant) []string { return []string{c.Name} }}
	return cli.CommandGroup(&cobra.Command{
		Use:   "user",
		Short: "Add, list, change and remove users with a password",
		Long: "Add, list, change and remove users. A user has a name and a password of 12 to 72 bytes, " +
			"for clients that only support basic authentication. For programs, tokens are better. As soon " +
			"as a token or user exists, every request needs a credential. The first one must therefore " +
			"have the scope admin, unless the settings have an admin token.",
	}, userAddCommand(g), creds.ListCommand(), creds.updateCommand(), userPasswdCommand(creds),
		creds.RemoveCommand())
}

const passwordFrom = "The password comes from --password-file, from a prompt on the terminal, or " +
	"from the first line of standard input."

func userAddCommand(g *cli.Globals) *cobra.Command {
	var file string
	cmd := &cobra.Command{
		Use:   "add NAME",
		Short: "Add a user",
		Long:  "Add a user, with a new account unless --for chooses one. " + passwordFrom,
		Example: "  underlay user add --scope=admin --for cluster alice\n" +
			"  underlay user add --scope=add,pin --max-bytes=50GB --password-file=secret bob",
	}
	flags := AddCredentialFlags(cmd, false)
	cmd.Flags().StringVar(&file, "password-file", "", "`file` whose first line is the password")
	return g.WriteCommand(cmd, func(ctx context.Context, s *cli.Session, args []string) error {
		wanted, err := flags.Request(args[0])
		if err != nil {
			return err
		}
		wanted.Password, err = readPassword(s, file, args[0])
		if err != nil {
			return err
		}
		made, err := s.API.Grant(ctx, client.Users, wanted)
		if err != nil {
			return err
		}
		return s.Result(made, made.Name, "added "+made.Name)
	})
}

func userPasswdCommand(creds Credentials) *cobra.Command {
	var file string
	cmd := &cobra.Command{
		Use:   "passwd NAME",
		Short: "Change a user's password",
		Long: "Change a user's password, and revoke the tokens created with the old one. " +
			passwordFrom,
		ValidArgsFunction: creds.Completion(creds.Completions),
	}
	cmd.Flags().StringVar(&file, "password-file", "", "`file` whose first line is the password")
	return creds.WriteCommand(cmd, func(ctx context.Context, s *cli.Session, args []string) error {
		password, err := readPassword(s, file, args[0])
		if err != nil {
			return err
		}
		return creds.Put(ctx, s, args[0], client.GrantRequest{Password: password})
	})
}

func readPassword(s *cli.Session, file, user string) (string, error) {
	if file != "" {
		in, err := os.Open(file)
		if err != nil {
			return "", cli.Usagef("--password-file: %w", err)
		}
		defer in.Close()
		return firstLine(in, file)
	}
	if in, ok := s.Stdin.(*os.File); ok && term.IsTerminal(int(in.Fd())) {
		return promptPassword(s, in, user)
	}
	return firstLine(s.Stdin, "standard input")
}

// promptPassword prompts twice for a password, without echo.
func promptPassword(s *cli.Session, in *os.File, user string) (string, error) {
	var typed [2]string
	for i, prompt := range []string{"New password for " + cli.Printable(user) + ": ", "Again: "} {
		fmt.Fprint(s.Stderr, prompt)
		password, err := term.ReadPassword(int(in.Fd()))
		fmt.Fprintln(s.Stderr)
		if err != nil {
			return "", fmt.Errorf("read the password: %w", err)
		}
		typed[i] = string(password)
	}
	if typed[0] != typed[1] {
		return "", cli.Usagef("the two passwords differ")
	}
	return typed[0], nil
}

func firstLine(r io.Reader, from string) (string, error) {
	lines := textfile.Lines(r)
	lines.Scan()
	switch err := lines.Err(); {
	case err != nil:
		return "", fmt.Errorf("read the password from %s: %w", from, err)
	case lines.Text() == "":
		return "", cli.Usagef("the password is missing: the first line of %s is empty", from)
	}
	return lines.Text(), nil
}
