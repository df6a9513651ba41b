package backupscli

import (
	"context"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/cli"
)

const keepOldSecret = "keep the old secret until there is a complete backup with the new one"

// backUpWithNewSecret makes a backup after a rotation of the secret, if the cluster has a backup
// destination. A failure only warns, because a script that stopped here would lose the new secret.
func backUpWithNewSecret(ctx context.Context, s *cli.Session) {
	if seen, err := s.API.Overview(ctx); err == nil && seen.Backup != nil && !seen.Backup.Destination {
		s.Note("keep the old secret for as long as you keep earlier backups")
		return
	}
	s.Warn("%s; making one now", keepOldSecret)
	j, err := runJob(ctx, s, api.BackupRequest{Kind: api.JobBackup}, make(map[string]bool))
	switch {
	case err != nil:
		s.Warn("warning: the backup has failed: %v; %s", err, keepOldSecret)
	case j.Snapshot == nil || !j.Snapshot.Complete:
		s.Warn("warning: the backup is incomplete; %s", keepOldSecret)
	default:
		s.Warn("the new secret opens snapshot %s; the earlier ones need the old secret", j.Snapshot.ID)
	}
}
