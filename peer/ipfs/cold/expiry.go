package cold

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/underlay/underlay/internal/folder"
)

// maxFailedRules is the number of failed requests in a row after which the rules count as hidden.
// Each follows a request that has worked, so the provider then has no answer to this one.
const maxFailedRules = 8

// expiry is the evidence of whether the bucket will delete a store's objects.
type expiry struct {
	announced atomic.Bool // by the header of the pack that was read last

	mu       sync.Mutex
	rules    folder.Expiry
	asked    time.Time // when the last request for the rules began
	failures int       // of those requests, in a row
}

// Expires reports whether the bucket will delete the store's objects, by its last answers.
func (s *Store) Expires() bool {
	e := &s.expiry
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.rules.Deletes(e.announced.Load())
}

// WillExpire reports whether the bucket will delete a pack. announced is from [Store.ReadNow], and
// round is the length of a round. It fails if the rules cannot be read for the moment.
func (s *Store) WillExpire(ctx context.Context, announced bool, round time.Duration) (bool, error) {
	rules, err := s.rulesWithin(ctx, round/60, round)
	return rules.Deletes(announced), err
}

// WatchRules reads the bucket's rules once in a round, so that Expires notices a new one. Call it
// regularly, after a request that has worked.
func (s *Store) WatchRules(ctx context.Context, round time.Duration) {
	_, _ = s.rulesWithin(ctx, round, round) // WillExpire reports a failure, when it matters
}

// rulesWithin returns the verdict on the bucket's rules, and first reads them if that is due.
func (s *Store) rulesWithin(ctx context.Context,
	maxAge, round time.Duration) (folder.Expiry, error) {
	p, e, began := s.place, &s.expiry, time.Now()
	if p.IsDirectory() {
		return folder.ExpiryUnclear, nil
	}
	if rules, due := e.isDue(maxAge, round); !due {
		return rules, nil
	}
	r := request{verb: "read the lifecycle rules of", permission: "s3:GetLifecycleConfiguration",
		name: s.id, count: &p.counts.List, timeout: shortTimeout, slots: p.others}
	rules, err := send(ctx, p, r, func(ctx context.Context, f folder.Direct) (folder.Expiry, error) {
		return f.(*folder.Bucket).Expiry(ctx, s.path(), packSuffix)
	})
	if ctx.Err() != nil {
		return rules, ctx.Err()
	}
	return e.note(began, rules, err)
}

// isDue returns the last verdict, and whether the rules must be read again.
func (e *expiry) isDue(maxAge, round time.Duration) (folder.Expiry, bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	switch {
	case e.failures >= maxFailedRules:
		maxAge = round
	case e.failures > 0:
		maxAge = 0
	case e.rules.Deletes(e.announced.Load()):
		maxAge = round / 20 // no file goes meanwhile
	}
	return e.rules, time.Since(e.asked) >= maxAge
}

// note records the result of a request for the rules. Only an answer ends a known expiry.
func (e *expiry) note(began time.Time, rules folder.Expiry, err error) (folder.Expiry, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if began.Before(e.asked) && (err != nil || e.failures == 0) { // a later request has ended first
		return e.rules, err
	}
	e.asked = began
	switch e.failures++; {
	case err == nil:
		e.failures = 0
	case e.failures < maxFailedRules:
		return e.rules, err
	default:
		rules = folder.ExpiryHidden
	}
	if rules != folder.ExpiryHidden || e.rules != folder.ExpiryDue {
		e.rules = rules
	}
	return e.rules, nil
}
