package cdn

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/duty"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/internal/logging"
)

const (
	// ruleDelay is the time between a rule's commit and its purge. By then the other peers no longer
	// serve the content, so the CDN cannot fetch it again. Names need no delay, because each peer asks
	// the leader before it resolves one.
	ruleDelay = time.Second
	// batch is the number of entries in one call of the hook.
	batch = 100
)

// Purging returns the leader's duty that empties the queue. If the hook has no URL, it drops the
// entries. An entry is deleted only after the hook's response, so a new leader may repeat a call.
func Purging(s records.State, hook Hook, logger *slog.Logger) duty.Duty {
	rules := newPurger(ruleEntries(s), "denied content", ruleDelay, hook, logger)
	names := newPurger(nameEntries(s), "earlier versions of names", 0, hook, logger)
	do := func(ctx context.Context) (bool, error) {
		// A hook that refuses one kind of entry still gets the other.
		moreRules, rulesErr := rules.purge(ctx)
		moreNames, namesErr := names.purge(ctx)
		return moreRules || moreNames, errors.Join(rulesErr, namesErr)
	}
	return duty.Duty{Name: "purge the CDN", Every: 100 * time.Millisecond, Do: do}
}

// purger sends one kind of entry to the hook. Only one goroutine at a time may use it.
type purger[E entry] struct {
	entries records.Table[E]
	what    string // the content that the entries purge, for messages
	delay   time.Duration
	hook    Hook
	logger  *slog.Logger

	seen       map[uint64]time.Time // when each revision among the entries was first read
	unreadable logging.Throttle
}

func newPurger[E entry](entries records.Table[E], what string, delay time.Duration, hook Hook,
	logger *slog.Logger) *purger[E] {
	return &purger[E]{entries: entries, what: what, delay: delay, hook: hook, logger: logger,
		unreadable: logging.Throttle{Logger: logger,
			Fails: "a purge is unreadable; the CDN may still serve " + what,
			Works: "no purge of " + what + " is unreadable any more"}}
}

// purge sends one batch of the due entries, and reports whether any entry is left.
func (p *purger[E]) purge(ctx context.Context) (more bool, err error) {
	pending, err := p.read(ctx)
	if err != nil {
		return false, fmt.Errorf("read the purges of %s: %w", p.what, err)
	}
	due := p.due(pending, time.Now())
	if len(due) == 0 {
		return len(pending) > 0, nil
	}
	if err := p.send(ctx, due); err != nil {
		return true, fmt.Errorf("the CDN may still serve %s: %w", p.what, err)
	}
	var deletes []pinset.Op
	for _, r := range due {
		deletes = append(deletes, p.entries.Delete(r)) // a replaced entry stays, and is sent again
	}
	if _, err := p.entries.State.Commit(ctx, deletes...); err != nil {
		return true, fmt.Errorf("mark the purges of %s as done: %w", p.what, err)
	}
	return len(pending) > len(due), nil
}

// read returns the readable entries. The others stay for a leader of a later release.
func (p *purger[E]) read(ctx context.Context) ([]records.Record[E], error) {
	var faults []error
	pending, err := p.entries.Readable(consensus.WithStale(ctx), func(u records.Unreadable) {
		faults = append(faults, u.Err)
	})
	if err != nil {
		return nil, err
	}
	p.unreadable.Note(errors.Join(faults...))
	return pending, nil
}

// due returns the first batch of the entries that have waited for the delay. The wait counts from
// the first call with an entry, so it depends on no other peer's clock.
func (p *purger[E]) due(pending []records.Record[E], now time.Time) []records.Record[E] {
	var due []records.Record[E]
	seen := make(map[uint64]time.Time)
	for _, r := range pending {
		since, known := p.seen[r.Revision]
		if !known {
			since = now
		}
		seen[r.Revision] = since
		if len(due) < batch && now.Sub(since) >= p.delay {
			due = append(due, r)
		}
	}
	p.seen = seen
	return due
}

// send calls the hook once for all entries, if there is a hook.
func (p *purger[E]) send(ctx context.Context, due []records.Record[E]) error {
	if p.hook.URL == "" {
		return nil
	}
	m := newMessage()
	for _, r := range due {
		r.Value.addTo(m)
	}
	if err := p.hook.call(ctx, m); err != nil {
		return err
	}
	p.logger.Info("purged the CDN of "+p.what, "paths", len(m.Paths), "hosts", len(m.Hosts),
		"rules", len(m.Rules))
	return nil
}
