package ipns

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/ipfs/boxo/ipns"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/leadertask"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/consensus/trial"
	"github.com/underlay/underlay/internal/syncs"
)

// This file has the leader deliver each record: it sends the record until an outside node has
// stored it. The leader follows the replicated records, so it misses no way of publishing and does
// not depend on the peer that published. Its progress is in memory. A new leader checks all
// records.

// The pause before a delivery is retried doubles from firstRetry to lastRetry.
const (
	firstRetry = time.Second
	lastRetry  = 10 * time.Second
)

// delivery is the progress of one record.
type delivery struct {
	name  ipns.Name
	value pinset.Value
	end   time.Time // of the record's validity; zero if it is unreadable

	changed  bool // the name has a new version, which goes before renewals
	running  bool
	done     bool
	overdue  bool // an attempt has failed, or there was no outside node to try
	failures int
	retryAt  time.Time
}

// before orders the deliveries: the fewest failures first, so that failing records cannot occupy
// all workers. Among equals, new versions go first, and then the latest records.
func (d *delivery) before(other *delivery) bool {
	if d.failures != other.failures {
		return d.failures < other.failures
	}
	if d.changed != other.changed {
		return d.changed
	}
	return d.value.Revision > other.value.Revision
}

// deliveries is the leader's progress.
type deliveries struct {
	mu      sync.Mutex
	byName  map[string]*delivery // nil until this leader has read the records
	seen    uint64               // the last change of the records in byName
	workers int
}

func (all *deliveries) forget() {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.byName, all.seen = nil, 0
}

// DeliveryTask returns the leader task that sends each record to the network until a node outside
// the cluster has stored it. It commits nothing, and sends nothing while it knows no such node.
func (s *Service) DeliveryTask() leadertask.Task {
	return leadertask.Task{Name: "deliver names", Every: time.Second, Begin: s.deliveries.forget,
		Do: func(ctx context.Context) (bool, error) { return false, s.deliver(ctx) }}
}

// Unpublished returns the number of names whose current record the leader could not yet store on a
// node outside the cluster. It is 0 on other peers, and in a cluster that has no wider DHT. It
// reads only memory.
func (s *Service) Unpublished() (count int) {
	if !s.o.Leads() {
		return 0
	}
	now := s.o.Now()
	s.deliveries.mu.Lock()
	defer s.deliveries.mu.Unlock()
	for _, d := range s.deliveries.byName {
		if d.overdue && !d.done && d.end.After(now) {
			count++
		}
	}
	return count
}

// deliver starts the deliveries that are due, and does not wait for them.
func (s *Service) deliver(ctx context.Context) error {
	all, reachable := &s.deliveries, s.hasExternalNodes(ctx)
	if !reachable && !s.expectsExternalNodes() {
		all.forget()
		return nil
	}
	if err := trial.Check(consensus.WithStale(ctx), s.o.Values); err != nil {
		all.forget()
		return trial.Ignore(err)
	}
	if err := s.followRecords(ctx); err != nil {
		return fmt.Errorf("list the records of names: %w", err)
	}
	now := s.o.Now()
	all.mu.Lock()
	defer all.mu.Unlock()
	for _, d := range all.byName {
		switch {
		case !reachable:
			d.overdue, d.retryAt = true, time.Time{}
		case d.isDue(now) && all.workers < announceWorkers:
			all.workers++
			s.background.Go(s.deliverDue)
		}
	}
	return nil
}

func (d *delivery) isDue(now time.Time) bool {
	return !d.done && !d.running && d.end.After(now) && !d.retryAt.After(now)
}

// followRecords gives each current record a delivery, and drops all others.
func (s *Service) followRecords(ctx context.Context) error {
	all := &s.deliveries
	var last uint64
	for _, changing := range []string{space.IPNS, space.Record} {
		at, err := records.LastChange(s.o.Values, changing, all.seen) // only the leader task writes seen
		if err != nil {
			return err
		}
		last = max(last, at)
	}
	if last == all.seen {
		return nil
	}
	current := make(map[string]pinset.Value)
	for _, prefix := range []string{storedPrefix, publishedPrefix} { // the cluster's own record wins
		values, err := s.o.Values.Values(consensus.WithStale(ctx), prefix)
		if err != nil {
			return err
		}
		for _, value := range values {
			current[strings.TrimPrefix(value.Key, prefix)] = value
		}
	}
	all.mu.Lock()
	defer all.mu.Unlock()
	next := make(map[string]*delivery, len(current))
	for id, value := range current {
		old := all.byName[id]
		if old != nil && old.value.Revision == value.Revision {
			next[id] = old
			continue
		}
		d := newDelivery(id, value)
		d.changed = all.byName != nil
		if old != nil {
			d.changed = old.changed && !old.done || sequenceOf(old.value.Data) != sequenceOf(value.Data)
			d.overdue = old.overdue && !old.done
		}
		next[id] = d
	}
	all.byName, all.seen = next, last
	return nil
}

// newDelivery returns the delivery of a record. That of an unreadable record is never due.
func newDelivery(id string, value pinset.Value) *delivery {
	name, badName := ipns.NameFromString(id)
	d := &delivery{name: name, value: value}
	if rec, err := ipns.UnmarshalRecord(value.Data); err == nil && badName == nil {
		d.end, _ = rec.Validity() // zero after an error
	}
	return d
}

// deliverDue is one worker. It returns when no delivery is due.
func (s *Service) deliverDue() {
	for d := s.takeDue(); d != nil; d = s.takeDue() {
		held := s.storeExternally(s.ctx, d.name, d.value.Data)
		if held != nil && targetOf(held) != targetOf(d.value.Data) {
			s.warnOutranked(d, held)
		}
		retryAt := s.o.Now().Add(syncs.Backoff(firstRetry, lastRetry, d.failures))
		s.deliveries.mu.Lock()
		d.running, d.done = false, held != nil // retries cannot replace a better record either
		if !d.done {
			d.overdue, d.retryAt = true, retryAt
			d.failures++
		}
		s.deliveries.mu.Unlock()
	}
}

// takeDue returns the next delivery for a worker. After nil the worker must return.
func (s *Service) takeDue() (next *delivery) {
	proceed := s.ctx.Err() == nil && s.o.Leads() && s.hasExternalNodes(s.ctx)
	all, now := &s.deliveries, s.o.Now()
	all.mu.Lock()
	defer all.mu.Unlock()
	for _, d := range all.byName {
		if proceed && d.isDue(now) && (next == nil || d.before(next)) {
			next = d
		}
	}
	if next == nil {
		all.workers--
		return nil
	}
	next.running = true
	return next
}

// warnOutranked logs that the network has a better record for one of the cluster's own names,
// unless the cluster has changed the name meanwhile.
func (s *Service) warnOutranked(d *delivery, held []byte) {
	now, err := s.appliedValue(s.ctx, RecordKey(d.name))
	if err == nil && now.Revision == d.value.Revision {
		s.o.Logger.Warn("another node publishes a name of this cluster, and its record wins; remove "+
			"the key here, or use \"ipfs name publish\" with a higher --sequence", "name", d.name,
			"sequence", sequenceOf(held))
	}
}
