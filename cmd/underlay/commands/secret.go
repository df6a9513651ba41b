package commands

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/internal/textfile"
)

func secretCommand(g *cli.Globals) *cobra.Command {
	return cli.CommandGroup(&cobra.Command{
		Use:   "secret",
		Short: "Change the secret of the cluster",
		Long: "Change the secret of the cluster, which lets peers join it and protects its keys. The " +
			"members keep running.",
	}, secretRotateCommand(g))
}

func secretRotateCommand(g *cli.Globals) *cobra.Command {
	var file string
	cmd := &cobra.Command{
		Use:   "rotate",
		Short: "Give the cluster a new secret and print it",
		Long: "Give the cluster a new secret and print it. Running members switch to it at once, and " +
			"the others when they return. Other peers need it to join from now on, so " +
			"put it into cluster.secret, or its file, on all hosts. --quiet prints only the secret.\n\n" +
			"If the cluster has a destination for backups, the command ends with a backup that the new " +
			"secret opens. Keep the old secret until then, and for earlier snapshots.",
		Example: "  underlay secret rotate\n" +
			"  underlay secret rotate --file=new-secret",
	}
	cmd.Flags().StringVar(&file, "file", "", "use the secret in this `file`, 64 hexadecimal digits "+
		"(default: a random one)")
	return g.WriteCommand(cmd, func(ctx context.Context, s *cli.Session, _ []string) error {
		wanted := ""
		if file != "" {
			text, err := textfile.Read(file)
			if err != nil {
				return err
			}
			wanted = strings.TrimSpace(string(text))
			if wanted == "" {
				return cli.Usagef("--file: %s is empty", file)
			}
		}
		made, err := s.API.RotateSecret(ctx, wanted)
		if err != nil {
			return err
		}
		defer runNewSecretHooks(ctx, s)
		if s.JSON {
			return s.PrintJSON(made)
		}
		s.Printf("%s", made.Secret)
		s.Note("this is the cluster's secret now; put it into cluster.secret, or its file, on all hosts")
		if len(made.Late) > 0 {
			s.Note("%s will take it after coming back", cli.Printable(strings.Join(made.Late, ", ")))
		}
		return nil
	})
}
