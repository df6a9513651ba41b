package cdn

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"log/slog"
	"strings"
	"sync"
	"time"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/internal/logging"
	"github.com/underlay/underlay/internal/syncs"
)

// Lists queues the purges for changes of this peer's denylists. Each peer reads its lists at its
// own time, and the CDN may fetch the content again until the last one has. Each therefore queues
// its own purge. Any goroutine may use Lists.
type Lists struct {
	State  records.State
	Logger *slog.Logger

	mu   sync.Mutex
	tags []string // not yet in the queue
}

// Changed takes the tags of a change that is in force. It does not block.
func (l *Lists) Changed(tags []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.tags = union(l.tags, tags)
}

// Serve queues the changes until ctx ends, and then returns nil.
func (l *Lists) Serve(ctx context.Context) error {
	failing := logging.Throttle{Logger: l.Logger,
		Fails: "cannot queue the purge for a changed denylist; retrying",
		Works: "the purge for a changed denylist is queued"}
	for syncs.Sleep(ctx, time.Second) {
		l.mu.Lock()
		tags := l.tags
		l.tags = nil
		l.mu.Unlock()
		if len(tags) == 0 {
			continue
		}
		id := sha256.Sum256([]byte(strings.Join(tags, ","))) // replaces the same purge of another peer
		err := records.Commit(consensus.AsOperator(ctx), l.State,
			staleEntries(nil).Put(hex.EncodeToString(id[:16]), staleEntry{Tags: tags}))
		if err != nil {
			l.Changed(tags)
		}
		failing.Note(err)
	}
	return nil
}
