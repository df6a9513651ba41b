package cli

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"github.com/underlay/underlay/internal/textfile"
)

func secretCommand(g *globals) *cobra.Command {
	return commandGroup(&cobra.Command{
		Use:   "secret",
		Short: "Change the secret of the cluster",
		Long: "Change the secret of the cluster, which lets peers join it and protects its keys. The " +
			"members keep running.",
	}, secretRotateCommand(g))
}

func secretRotateCommand(g *globals) *cobra.Command {
	var file string
	cmd := &cobra.Command{
		Use:   "rotate",
		Short: "Give the cluster a new secret and print it",
		Long: "Give the cluster a new secret and print it. Running members switch to it at once, and " +
			"the others when they return. Other peers need it to join from now on, so " +
			"put it into cluster.secret, or its file, on all hosts. --quiet prints only the secret.",
		Example: "  underlay secret rotate\n" +
			"  underlay secret rotate --file=new-secret",
	}
	cmd.Flags().StringVar(&file, "file", "", "use the secret in this `file`, 64 hexadecimal digits "+
		"(default: a random one)")
	return g.command(cmd, func(ctx context.Context, s *session, _ []string) error {
		wanted := ""
		if file != "" {
			text, err := textfile.Read(file)
			if err != nil {
				return err
			}
			wanted = strings.TrimSpace(string(text))
			if wanted == "" {
				return usagef("--file: %s is empty", file)
			}
		}
		made, err := s.api.RotateSecret(ctx, wanted)
		switch {
		case err != nil:
			return err
		case s.json:
			return s.object(made)
		}
		s.printf("%s", made.Secret)
		s.note("this is the cluster's secret now; put it into cluster.secret, or its file, on all hosts")
		if len(made.Late) > 0 {
			s.note("%s will take it after coming back", printable(strings.Join(made.Late, ", ")))
		}
		return nil
	})
}
