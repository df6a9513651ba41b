package cdn

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"log/slog"
	"strings"
	"sync"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/internal/cachetag"
	"github.com/underlay/underlay/internal/logging"
	"github.com/underlay/underlay/internal/loops"
)

// DenylistPurges queues the purges for changes of this peer's denylists. Each peer reads its lists
// at its own time, and the CDN may fetch the content again until the last one has. Each therefore
// queues its own purge. Any goroutine may use it.
type DenylistPurges struct {
	State  records.State
	Logger *slog.Logger

	mu      sync.Mutex
	tags    []string        // not yet in the queue
	inForce map[string]bool // the cluster's rules, as of the last call of Applied
}

// Changed takes the tags of a change that is in force. It does not block.
func (p *DenylistPurges) Changed(tags []string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.add(tags)
}

// add keeps tags for the queue, and bounds them. The caller holds mu.
func (p *DenylistPurges) add(tags []string) {
	if p.tags = union(p.tags, tags); len(p.tags) > cachetag.MaxPerChange {
		p.tags = []string{cachetag.All}
	}
}

// Applied takes all of the cluster's rules, once they are in force. served says that the gateway
// has served requests under the previous ones. New rules then get a purge if they are older than
// ruleDelay: this peer was slow or cut off, or they come from a backup. It does not block.
func (p *DenylistPurges) Applied(rules []api.DenyRule, served bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	var late []string
	inForce := make(map[string]bool, len(rules))
	for _, r := range rules {
		inForce[r.Rule] = true
		if served && !p.inForce[r.Rule] && time.Since(r.At) >= ruleDelay {
			late = append(late, cachetag.OfRule(r.Rule)...)
		}
	}
	p.inForce = inForce
	p.add(late)
}

// Serve queues the changes until ctx ends, and then returns nil.
func (p *DenylistPurges) Serve(ctx context.Context) error {
	failing := logging.Throttle{Logger: p.Logger,
		FailureMessage:  "cannot queue the purge for a changed denylist; retrying",
		RecoveryMessage: "the purge for a changed denylist is queued"}
	ctx, loop := loops.Start(ctx, "queue purges for denylists", loops.Quick)
	defer loop.Stop()
	for loop.Tick(ctx, time.Second) {
		p.mu.Lock()
		tags := p.tags
		p.tags = nil
		p.mu.Unlock()
		if len(tags) == 0 {
			continue
		}
		id := sha256.Sum256([]byte(strings.Join(tags, ","))) // replaces the same purge of another peer
		err := records.Commit(authz.AsOperator(ctx), p.State,
			staleEntries(nil).Put(hex.EncodeToString(id[:16]), staleEntry{Tags: tags}))
		if err != nil {
			p.Changed(tags)
		}
		failing.Record(err)
		loop.Fail(err)
	}
	return nil
}
