package certs

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/leadertask"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/consensus/trial"
	"github.com/underlay/underlay/internal/syncs"
)

const (
	maxJobs = 4
	// The pauses between requests for renewal information, as RFC 9773 suggests them.
	defaultARIInterval = 6 * time.Hour
	minARIInterval     = time.Minute
	maxARIInterval     = 24 * time.Hour
	// lastSaveTimeout bounds the last attempt to store a result while the peer stops.
	lastSaveTimeout = 2 * time.Second
)

// hostRecord is a record with its host and revision.
type hostRecord = records.Record[record]

// LeaderTasks returns two leader tasks: one reacts to new requests, the other runs on a timer.
func (c *Certs) LeaderTasks() []leadertask.Task {
	return []leadertask.Task{
		{Name: "order certificates", Every: pollEvery,
			Spaces: []string{space.Cert}, Do: c.startDue},
		{Name: "renew certificates", Every: 5 * time.Second, Do: c.startDue},
	}
}

// startDue starts the due orders and ARI requests in the background, so none delays another.
func (c *Certs) startDue(ctx context.Context) (more bool, err error) {
	c.startMu.Lock()
	defer c.startMu.Unlock()
	all, err := c.all(ctx)
	if err != nil {
		return false, err
	}
	// A trial has the account of the original cluster, and would use up its limits.
	if err := trial.Check(consensus.WithStale(ctx), c.o.State); err != nil {
		return false, trial.Ignore(err)
	}
	// An order may open an account, so the issuers of all old certificates are determined first.
	if changed, err := c.chooseAuthority(ctx, all); changed || err != nil {
		return true, err
	}
	now, held := c.o.Now(), c.pausedUntil(all)
	var failures []error
	for _, r := range all {
		due := r.Value.needsRenewalInfo(now) || !now.Before(r.Value.Due)
		if !due || now.Before(held) || r.Value.Authority != c.authority.name {
			continue
		}
		if _, busy := c.busy.Load(r.ID); busy || len(c.slots) == maxJobs {
			more = true
			continue
		}
		err := c.start(ctx, r, now)
		switch {
		case errors.Is(err, consensus.ErrConflict):
			more = true
		case errors.Is(err, consensus.ErrDiskFull):
			return false, fmt.Errorf("order no certificate for %s: %w", r.ID, err)
		case err != nil:
			failures = append(failures, fmt.Errorf("order no certificate for %s: %w", r.ID, err))
		}
	}
	return more, errors.Join(failures...)
}

// pausedUntil returns the end of the pause that the authority has asked of all hosts.
func (c *Certs) pausedUntil(all []hostRecord) (until time.Time) {
	for _, r := range all {
		if r.Value.PausesAll && r.Value.Authority == c.authority.name {
			until = latest(until, r.Value.PausedUntil)
		}
	}
	return until
}

// chooseAuthority directs the records to this peer's authority, and reports whether one changed.
// It also drops a schedule from a wrong clock, which could outlast the certificate.
func (c *Certs) chooseAuthority(ctx context.Context, all []hostRecord) (changed bool, err error) {
	for _, r := range all {
		v, now := &r.Value, c.o.Now()
		if !v.hasFutureTime(now) && (v.Authority == c.authority.name || !v.yieldsTo(c.started, now)) {
			continue
		}
		if v.PEM != "" && v.Issuer == "" {
			if v.Issuer, v.IssuerAssumed, err = c.authority.legacyIssuer(ctx); err != nil {
				return changed, err
			}
			if cert, err := parsePEM(v.PEM); err == nil {
				v.Begin = cert.Leaf.NotBefore
			} else {
				*v = record{}
			}
		}
		v.choose(c.authority.name, c.started, now)
		if err := c.commit(ctx, r); err != nil && !errors.Is(err, consensus.ErrConflict) {
			return changed, fmt.Errorf("record the authority for %s: %w", r.ID, err)
		}
		changed = true
	}
	return changed, nil
}

// start records a job for a host, and then runs it. A peer that cannot write thus asks nothing of
// the authority, and two leaders cannot start the same order.
func (c *Certs) start(ctx context.Context, r hostRecord, now time.Time) error {
	wanted, err := c.isWanted(ctx, r, now)
	if err != nil {
		return err
	}
	job := c.order
	switch {
	case !wanted && !now.Before(r.Value.Due):
		return records.Commit(ctx, c.o.State, c.hosts.Delete(r))
	case r.Value.needsRenewalInfo(now):
		job, r.Value.RenewalInfo.Check = c.fetchRenewalInfo, now.Add(defaultARIInterval)
	default:
		r.Value.begin(now)
	}
	if err := c.commit(ctx, r); err != nil {
		return err
	}
	c.slots <- struct{}{}
	c.busy.Store(r.ID, true)
	c.jobs.Go(func() {
		job(ctx, r)
		c.busy.Delete(r.ID)
		<-c.slots
	})
	return nil
}

// isWanted reports whether the orders for a host go on.
func (c *Certs) isWanted(ctx context.Context, r hostRecord, now time.Time) (bool, error) {
	if r.Value.Failures >= maxFailures && !r.Value.isValid(now) && !r.Value.Forced {
		return c.o.Hosts.Lists(ctx, r.ID)
	}
	return c.o.Hosts.Serves(ctx, r.ID)
}

// order gets or renews the certificate of a host, and records the result.
func (c *Certs) order(ctx context.Context, r hostRecord) {
	host, v := r.ID, r.Value
	// Authorities refuse to replace the certificate of another account, so some retries do without.
	replaces := v.isValid(c.o.Now()) && !v.isForeign() && !v.RenewalInfo.From.IsZero() &&
		v.Failures%3 != 0
	o := c.authority.order(ctx, host, v.PEM, replaces)
	switch {
	case o.err == nil:
		c.o.Logger.Info("got a certificate", "host", host, "until", o.cert.Leaf.NotAfter)
		c.unsaved.Store(host, o.cert)
		defer c.unsaved.Delete(host)
	case ctx.Err() != nil:
		return // the next leader retries
	default:
		c.o.Logger.Warn("could not get a certificate; retrying", "host", host, "error", o.err)
	}
	ended := c.o.Now()
	c.save(ctx, host, func(stored *record) {
		// The record may have been removed, or replaced by one from a backup of release 0.3.
		if stored.Authority == "" && (o.err == nil || stored.PEM == v.PEM) {
			*stored = v
		}
		// A failure counts only for the order that is still the latest.
		if stored.Authority == v.Authority && (o.err == nil || stored.LastOrder.Equal(v.LastOrder)) {
			stored.finish(o, ended)
		}
	})
}

// fetchRenewalInfo asks the authority when to renew a certificate, and records the answer.
func (c *Certs) fetchRenewalInfo(ctx context.Context, r hostRecord) {
	cert, err := parsePEM(r.Value.PEM)
	if err != nil {
		return // chooseAuthority and order store only readable certificates
	}
	info, err := c.authority.renewalInfo(ctx, cert)
	var change func(*record)
	switch window := info.SuggestedWindow; {
	case errors.Is(err, errNotIssued) && r.Value.IssuerAssumed:
		change = func(v *record) {
			v.Issuer, v.IssuerAssumed, v.Due = earlierAuthority, false, latest(c.o.Now(), v.earliestOrder())
		}
	case errors.Is(err, errNoRenewalInfo) || ctx.Err() != nil:
		return
	case err != nil:
		c.o.Logger.Warn("could not get renewal information; retrying", "host", r.ID, "error", err)
		return
	default:
		pause := defaultARIInterval
		if info.RetryAfter != nil {
			pause = min(max(time.Until(*info.RetryAfter), minARIInterval), maxARIInterval)
		}
		if info.ExplanationURL != "" && !window.Start.Equal(r.Value.RenewalInfo.From) {
			c.o.Logger.Info("the authority has scheduled a renewal", "host", r.ID, "from", window.Start,
				"explanation", info.ExplanationURL)
		}
		change = func(v *record) {
			v.IssuerAssumed, v.RenewalInfo.Check = false, c.o.Now().Add(pause)
			v.setRenewalWindow(window.Start, window.End, info.SelectedTime)
		}
	}
	c.save(ctx, r.ID, func(v *record) {
		if v.PEM == r.Value.PEM && v.Authority == r.Value.Authority {
			change(v)
		}
	})
}

// save changes a host's record. It retries until the peer stops, so a full disk or a lost majority
// discards no result.
func (c *Certs) save(ctx context.Context, host string, change func(*record)) {
	always := func(v *record) error { change(v); return nil }
	for failures := 0; ctx.Err() == nil; failures++ {
		_, err := c.update(ctx, host, always)
		if err == nil {
			return
		}
		if failures == 0 && ctx.Err() == nil {
			c.o.Logger.Warn("could not store the authority's answer; retrying", "host", host, "error", err)
		}
		syncs.Sleep(ctx, syncs.Backoff(pollEvery, 5*time.Second, failures))
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), lastSaveTimeout)
	defer cancel()
	if _, err := c.update(ctx, host, always); err != nil {
		c.o.Logger.Warn("could not store the authority's answer; the next leader asks again",
			"host", host, "error", err)
	}
}

// update changes the current record of a host, unless change fails or changes nothing.
func (c *Certs) update(ctx context.Context, host string,
	change func(*record) error) (record, error) {
	for {
		r, err := c.hosts.Get(ctx, host)
		if err != nil && r.Revision == 0 { // an unreadable record is replaced
			return record{}, err
		}
		before := r.Value
		if err := change(&r.Value); err != nil || r.Value == before {
			return r.Value, err
		}
		if err := c.commit(ctx, r); !errors.Is(err, consensus.ErrConflict) {
			return r.Value, err
		}
	}
}

// commit stores a record if it has not changed. Certificates are the cluster's, whoever asks.
func (c *Certs) commit(ctx context.Context, r hostRecord) error {
	return records.Commit(authz.AsOperator(ctx), c.o.State, c.hosts.Set(r))
}
