package consensus

import (
	"log/slog"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// contactLog logs once when a member stops responding to this leader, and once when it recovers.
type contactLog struct {
	log *slog.Logger

	mu          sync.Mutex
	unreachable map[raft.ServerID]bool
}

func newContactLog(log *slog.Logger) *contactLog {
	return &contactLog{log: log, unreachable: make(map[raft.ServerID]bool)}
}

// observe handles one raft observation.
func (c *contactLog) observe(data any) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch o := data.(type) {
	case raft.FailedHeartbeatObservation:
		if !c.unreachable[o.PeerID] {
			c.unreachable[o.PeerID] = true
			c.log.Warn("a member does not answer", "peer", o.PeerID, "since",
				time.Since(o.LastContact).Round(time.Millisecond))
		}
	case raft.ResumedHeartbeatObservation:
		if c.unreachable[o.PeerID] {
			delete(c.unreachable, o.PeerID)
			c.log.Info("a member answers again", "peer", o.PeerID)
		}
	case raft.RaftState: // this peer's role has changed, so it forgets the silent members
		clear(c.unreachable)
	}
}
