package certs

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/consensus/trial"
	"github.com/underlay/underlay/internal/httperr"
)

// all returns the records in this peer's applied state, and an empty one for each of the gateway's
// own hosts that has none. It logs unreadable records; a host's next visitor replaces its record.
func (c *Certs) all(ctx context.Context) ([]hostRecord, error) {
	var faults error
	unreadable := make(map[string]uint64)
	all, err := c.hosts.Readable(consensus.WithStale(ctx), func(u records.UnreadableRecord) {
		faults = errors.Join(faults, u.Err)
		unreadable[u.ID] = u.Revision
	})
	if err != nil {
		return nil, err
	}
	for _, host := range c.o.Hosts.Own() {
		if !slices.ContainsFunc(all, func(r hostRecord) bool { return r.ID == host }) {
			all = append(all, hostRecord{ID: host, Revision: unreadable[host]})
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.unreadable.Record(faults)
	return all, nil
}

// List returns the hosts that have a certificate or wait for one, sorted by name.
func (c *Certs) List(ctx context.Context) ([]api.HostCertificate, error) {
	if err := c.o.State.Barrier(ctx); err != nil {
		return nil, err
	}
	all, err := c.all(ctx)
	if err != nil {
		return nil, err
	}
	slices.SortFunc(all, func(a, b hostRecord) int { return strings.Compare(a.ID, b.ID) })
	list, held := []api.HostCertificate{}, c.pausedUntil(all)
	for _, r := range all {
		// A host whose name cannot be read stays in the list.
		if served, err := c.o.Hosts.Serves(ctx, r.ID); served || err != nil {
			list = append(list, c.describe(r.ID, r.Value, held))
		}
	}
	return list, nil
}

func (c *Certs) describe(host string, r record, held time.Time) api.HostCertificate {
	now, next := c.o.Now(), latest(r.Due, held)
	d := api.HostCertificate{Host: host, State: api.CertValid, Authority: r.Issuer, End: r.End,
		Next: next, Ordering: r.Running || !now.Before(next), Error: r.Error}
	switch {
	case !r.isValid(now):
		d.State = api.CertMissing
	case r.isForeign():
		d.State = api.CertEarlierAuthority
	}
	return d
}

// Problems returns the certificates whose renewal has failed or is overdue, and the hosts without a
// valid certificate from the current authority. A host is left out during its first order, unless
// it is the gateway's own and has no certificate at all.
func (c *Certs) Problems(ctx context.Context) (late []api.Certificate, missing []string,
	err error) {
	all, err := c.all(ctx)
	if err != nil {
		return nil, nil, err
	}
	now, own := c.o.Now(), c.o.Hosts.Own()
	for _, r := range all {
		v := r.Value
		stuck := v.Error != "" || now.Sub(v.Due) > orderTimeout || v.Failures > 1 ||
			v.Running && now.Sub(v.LastOrder) > orderTimeout
		if !stuck && (v.isValid(now) || v.PEM == "" && !slices.Contains(own, r.ID)) {
			continue
		}
		if served, err := c.o.Hosts.Serves(ctx, r.ID); !served && err == nil {
			continue
		}
		if v.PEM != "" {
			late = append(late, api.Certificate{Use: api.CertGateway, Name: r.ID, End: v.End})
		}
		if !v.isValid(now) || v.isForeign() {
			missing = append(missing, r.ID)
		}
	}
	slices.Sort(missing)
	return late, missing, nil
}

// Renew asks the leader for a new certificate now, and does not wait. The error has the status 404
// if the gateway does not serve the host, and 429 if the order would strain the authority's limits.
func (c *Certs) Renew(ctx context.Context, host string) (api.HostCertificate, error) {
	served, err := c.o.Hosts.Serves(ctx, host)
	if err != nil {
		return api.HostCertificate{}, err
	}
	if !served {
		return api.HostCertificate{}, httperr.With(http.StatusNotFound, fmt.Errorf("the gateway does "+
			"not serve the host %q; \"underlay certs ls\" lists the hosts", host))
	}
	if err := trial.Check(ctx, c.o.State); err != nil {
		return api.HostCertificate{}, fmt.Errorf("cannot renew the certificate of %s: %w", host, err)
	}
	all, err := c.all(ctx)
	if err != nil {
		return api.HostCertificate{}, err
	}
	held := c.pausedUntil(all)
	authz.Describe(ctx, "renew the certificate of %s", host)
	r, err := c.update(ctx, host, func(r *record) error {
		now := c.o.Now()
		if r.Running && now.Sub(r.LastOrder) < orderTimeout {
			return nil
		}
		if limit, until := r.forceRenewal(now, held); limit != "" {
			return httperr.With(http.StatusTooManyRequests, httperr.WithCode(api.CodeRenewalLimit,
				fmt.Errorf("cannot renew the certificate of %s: %s; try again after %s", host, limit,
					timeText(until))))
		}
		return nil
	})
	return c.describe(host, r, held), err
}

func timeText(t time.Time) string { return t.UTC().Format("2006-01-02 15:04:05 MST") }

var errOrdered = errors.New("the certificate is ordered; it usually comes within a minute")

// Order asks the leader for a certificate, for a host that has passed its check. It does not wait.
// It returns nil if the host has one, and otherwise an error describing the state of the order.
func (c *Certs) Order(ctx context.Context, host string) error {
	if c.Has(ctx, host) {
		return nil
	}
	return c.request(ctx, host, checkedRetry)
}

// request records that a host needs a certificate. It shortens the pause after a failed order to
// longest, as far as the authority's limits allow.
func (c *Certs) request(ctx context.Context, host string, longest time.Duration) error {
	if err := trial.Check(consensus.WithStale(ctx), c.o.State); err != nil {
		return fmt.Errorf("the certificate cannot be ordered now: %w", err)
	}
	r, err := c.hosts.Get(consensus.WithStale(ctx), host)
	v, now := &r.Value, c.o.Now()
	retry := earliest(v.Due, latest(v.LastOrder.Add(longest), v.earliestOrder()))
	early := !v.LastOrder.IsZero() && now.Before(v.Due) && !now.Before(retry)
	switch {
	case r.Revision == 0 || err != nil || early:
		v.Due = now
		if err := c.commit(ctx, r); err != nil && !errors.Is(err, consensus.ErrConflict) {
			return fmt.Errorf("the certificate cannot be ordered now: %w", err)
		}
	case v.Error != "" && !v.Running && now.Before(v.Due):
		return fmt.Errorf("the order of the certificate failed; the next attempt is at %s: %s",
			timeText(v.Due), v.Error)
	}
	if v.Error != "" { // still errOrdered, so that a visitor waits for the result
		return fmt.Errorf("the order of the certificate failed, and is being repeated: %s%.0w", v.Error,
			errOrdered)
	}
	return errOrdered
}

// Issuers returns the certificate authority's CAA identities, if it publishes them.
func (c *Certs) Issuers(ctx context.Context) ([]string, error) { return c.authority.caaNames(ctx) }
