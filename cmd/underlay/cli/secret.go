package cli

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	wire "github.com/underlay/underlay/api"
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
			"put it into cluster.secret, or its file, on all hosts. --quiet prints only the secret.\n\n" +
			"If the cluster has a destination for backups, the command ends with a backup that the new " +
			"secret opens. Keep the old secret until then, and for earlier snapshots.",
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
		if err != nil {
			return err
		}
		defer s.backUpWithNewSecret(ctx)
		if s.json {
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

const keepOldSecret = "keep the old secret until there is a complete backup with the new one"

// backUpWithNewSecret ends a rotation in a cluster with a destination. A failure only warns,
// because a script that stopped here would lose the new secret.
func (s *session) backUpWithNewSecret(ctx context.Context) {
	if seen, err := s.api.Overview(ctx); err == nil && seen.Backup != nil && !seen.Backup.Destination {
		s.note("keep the old secret for as long as you keep earlier backups")
		return
	}
	s.warn("%s; making one now", keepOldSecret)
	j, err := s.runJob(ctx, wire.BackupRequest{Kind: wire.JobBackup}, make(map[string]bool))
	switch {
	case err != nil:
		s.warn("warning: the backup has failed: %v; %s", err, keepOldSecret)
	case j.Snapshot == nil || !j.Snapshot.Complete:
		s.warn("warning: the backup is incomplete; %s", keepOldSecret)
	default:
		s.warn("the new secret opens snapshot %s; the earlier ones need the old secret", j.Snapshot.ID)
	}
}
