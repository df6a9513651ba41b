package cdn

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/leadertask"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/consensus/trial"
	"github.com/underlay/underlay/internal/logging"
	"github.com/underlay/underlay/internal/loops"
)

// Options configure a Purger. State and Logger are required.
type Options struct {
	State      records.State
	Hook       Hook
	Cloudflare Cloudflare
	Logger     *slog.Logger
}

// target is a receiver of purges. Only one goroutine at a time may use it.
type target interface {
	// send sends some of the entries, in their order, and returns those that are confirmed now. It
	// may return some together with an error, and none without one.
	send(ctx context.Context, due []*pendingPurge) (confirmed []*pendingPurge, err error)
}

// Purger empties the queue while this peer leads. Any goroutine may use it.
type Purger struct {
	o       Options
	targets map[string]target // by the name in messages

	mu         sync.Mutex
	queue      []*pendingPurge  // as last read
	changes    [2]uint64        // the last changes of its two spaces before that
	failures   map[string]error // the last failure of each target, until it succeeds
	unreadable logging.Throttle
}

// New returns a purger. Without a hook and without Cloudflare, it drops the entries.
func New(o Options) *Purger {
	p := &Purger{o: o, targets: make(map[string]target), failures: make(map[string]error),
		unreadable: logging.Throttle{Logger: o.Logger,
			FailureMessage:  "a purge is unreadable; the CDN may still serve its content",
			RecoveryMessage: "no purge is unreadable any more"}}
	if o.Cloudflare.Zone != "" {
		p.targets["Cloudflare"] = newZone(o.Cloudflare)
	}
	if o.Hook.URL != "" || len(p.targets) == 0 {
		p.targets["the CDN"] = o.Hook
	}
	return p
}

// LeaderTasks returns the leader tasks, one for each target. An entry is deleted only after all
// have confirmed it, so a new leader may repeat a call.
func (p *Purger) LeaderTasks() (all []leadertask.Task) {
	for name := range p.targets {
		do := func(ctx context.Context) (bool, error) { return p.purge(ctx, name) }
		all = append(all, // a slow CDN must not lengthen the pause before the next takedown
			leadertask.Task{Name: "purge " + loops.Name(name), Every: 100 * time.Millisecond,
				Paced: true, Spaces: []string{space.Deny, space.Purge}, Do: do})
	}
	return all
}

// purge sends due entries to one target, and reports whether any entry is left.
func (p *Purger) purge(ctx context.Context, name string) (more bool, err error) {
	due, err := p.due(ctx, name)
	if err != nil {
		return false, fmt.Errorf("read the queue of purges: %w", err)
	}
	hasCDN := p.o.Hook.URL != "" || p.o.Cloudflare.Zone != ""
	if hasCDN && len(due) > 0 { // the entries of a trial stay in the queue until it takes over
		if err := trial.Check(consensus.WithStale(ctx), p.o.State); err != nil {
			p.note(name, nil, err)
			return true, trial.Ignore(err)
		}
	}
	confirmed, failed := p.targets[name].send(ctx, due)
	if hasCDN && len(confirmed) > 0 {
		p.o.Logger.Info("purged "+name, "changes", len(confirmed))
	}
	deletes, more := p.note(name, confirmed, failed)
	if len(deletes) > 0 {
		if _, err := p.o.State.Commit(ctx, consensus.CommitOptions{}, deletes...); err != nil {
			return true, fmt.Errorf("mark purges as done: %w", err)
		}
	}
	if failed != nil {
		return true, fmt.Errorf("%s may still serve denied or replaced content: %w", name, failed)
	}
	return more, nil
}

// due reads the queue, and returns the entries that have waited for their delay and that a target
// has not confirmed. The wait counts from the first read, so it depends on no other peer's clock.
func (p *Purger) due(ctx context.Context, name string) (due []*pendingPurge, err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if err := p.refresh(ctx); err != nil {
		return nil, err
	}
	for _, e := range p.queue {
		if time.Since(e.seen) >= e.delay && !slices.Contains(e.confirmedBy, name) {
			due = append(due, e)
		}
	}
	if len(p.queue) == 0 { // another leader may have sent them
		clear(p.failures)
	}
	return due, nil
}

// refresh reads the queue if it has changed. Entries keep their progress. The caller holds mu.
func (p *Purger) refresh(ctx context.Context) error {
	rules, rulesErr := records.LastChange(p.o.State, space.Deny, p.changes[0])
	names, namesErr := records.LastChange(p.o.State, space.Purge, p.changes[1])
	changes := [2]uint64{rules, names}
	if err := errors.Join(rulesErr, namesErr); err != nil || changes == p.changes {
		return err
	}
	queue, unreadable, err := readQueue(consensus.WithStale(ctx), p.o.State)
	if err != nil {
		return err
	}
	p.unreadable.Record(errors.Join(unreadable...))
	known := make(map[entryVersion]*pendingPurge, len(p.queue))
	for _, e := range p.queue {
		known[e.entryVersion] = e
	}
	for i, e := range queue {
		queue[i] = cmp.Or(known[e.entryVersion], e)
	}
	p.queue, p.changes = queue, changes
	return nil
}

// note records the result of a send. It returns the deletions of the entries that all targets have
// confirmed, and whether others are left.
func (p *Purger) note(name string, confirmed []*pendingPurge, failed error) (deletes []pinset.Op,
	more bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if failed != nil {
		p.failures[name] = failed
	} else if len(confirmed) > 0 {
		delete(p.failures, name)
	}
	for _, e := range confirmed {
		e.confirmedBy = append(e.confirmedBy, name)
	}
	for _, e := range p.queue {
		if len(e.confirmedBy) == len(p.targets) && len(deletes) < batchSize {
			deletes = append(deletes, e.deletion) // a replaced entry stays, and is sent again
		}
	}
	return deletes, len(p.queue) > len(deletes)
}

// Health returns the state of the queue as the tasks last saw it. It is outdated unless this peer
// leads.
func (p *Purger) Health() *api.PurgeVitals {
	p.mu.Lock()
	defer p.mu.Unlock()
	v := new(api.PurgeVitals)
	for _, e := range p.queue {
		if len(e.confirmedBy) < len(p.targets) {
			v.Waiting++
			v.Longest = max(v.Longest, time.Since(e.seen).Seconds())
		}
	}
	for _, err := range p.failures {
		v.Failures = append(v.Failures, err.Error())
	}
	slices.Sort(v.Failures)
	return v
}
