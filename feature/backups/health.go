package backups

import (
	"context"
	"sync"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
)

// Health returns this peer's report on the backups from its own copy of the state, so it needs no
// leader. It returns nil if the records are unreadable.
func (b *Backups) Health(ctx context.Context) *api.BackupVitals {
	s, err := b.Status(consensus.WithStale(ctx))
	if err != nil {
		return nil
	}
	v := &api.BackupVitals{Destination: s.To != "", Failing: s.Failure != "",
		OwnDisk: s.OwnDisk, OldSecret: s.OldSecret}
	if v.Destination {
		v.Every = s.Every
	}
	if s.Complete != nil {
		v.Complete = s.Complete.Taken
	}
	v.Incomplete = s.Latest != nil && !s.Latest.Complete
	if s.Check != nil {
		v.Lost = s.Check.Lost
	}
	if j := s.Job; j != nil && j.Kind == api.JobBackup {
		v.Running = !j.Ended()
		if v.Running || j.State == api.JobDone {
			v.Advanced = b.progress.lastAdvance(j)
		}
	}
	for _, f := range s.Filling {
		v.Filling = v.Filling || !f.Settled()
		v.Unreadable = v.Unreadable || f.Error != "" || f.Lost > 0
	}
	return v
}

// progressTracker remembers when a job last made progress. The job's field Updated does not show
// that, because a stuck job also saves its record every second.
type progressTracker struct {
	mu   sync.Mutex
	seen jobProgress
	at   time.Time
}

// jobProgress is the part of a job that changes with its progress.
type jobProgress struct {
	id, state, step string
	read, written   uint64
}

func (h *progressTracker) lastAdvance(j *api.BackupJob) time.Time {
	h.mu.Lock()
	defer h.mu.Unlock()
	if now := (jobProgress{j.ID, j.State, j.Step, j.Read, j.Written}); now != h.seen {
		h.seen, h.at = now, j.Updated
	}
	return h.at
}
