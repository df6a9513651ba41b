package certs

import (
	"fmt"
	"slices"
	"time"

	"github.com/underlay/underlay/internal/syncs"
)

// This file decides when a host's certificate is ordered. It does no I/O.

const (
	// firstRetry is the pause after a failed order. It quadruples with each failure, up to a day:
	// Let's Encrypt suspends a host after 1,152 failed authorizations in a row.
	firstRetry = 15 * time.Second
	maxRetry   = 24 * time.Hour
	// checkedRetry is the longest pause for a host that has no certificate and passes its check.
	checkedRetry = time.Hour
	// maxRetryAfter bounds Retry-After. No limit of Let's Encrypt lasts longer.
	maxRetryAfter = 7 * 24 * time.Hour
	// maxSharedRetryAfter bounds a pause for all hosts. Let's Encrypt's shared limits last three
	// hours.
	maxSharedRetryAfter = 24 * time.Hour
	// maxFailures ends the orders for an unlisted host without a certificate, until its next visitor.
	maxFailures = 5

	// Let's Encrypt allows a host five failed authorizations, and one more every 12 minutes. An order
	// can fail twice, over HTTP and over TLS-ALPN.
	authFailureBurst     = 5
	authFailureRefill    = 12 * time.Minute
	authFailuresPerOrder = 2
	// Let's Encrypt issues five certificates for a host, and one more every 34 hours. Renewals on
	// demand leave enough of them for the first order and a regular renewal.
	forceBurst  = 3
	forceRefill = 48 * time.Hour

	// earlierAuthority stands for an authority whose name was not recorded.
	earlierAuthority = "unknown"
)

// record is the certificate of a host, or a request for one. Release 0.3 knows only the first five
// fields. It obeys Due, and drops the other fields when it writes.
type record struct {
	PEM      string    `json:"pem,omitempty"` // the chain and the key
	End      time.Time `json:"end,omitzero"`
	Due      time.Time `json:"due,omitzero"`       // when to order next
	Failures int       `json:"failures,omitempty"` // orders since the last success
	Error    string    `json:"error,omitempty"`    // of the last order

	Begin         time.Time   `json:"begin,omitzero"`
	Issuer        string      `json:"issuer,omitempty"`  // the authority of PEM
	IssuerAssumed bool        `json:"assumed,omitempty"` // Issuer is a guess
	RenewalInfo   renewalInfo `json:"advice,omitzero"`

	// Authority is the ACME server for new orders. The fields below apply to it.
	Authority string `json:"authority,omitempty"`
	// ChosenAt is the start of the process whose settings named Authority.
	ChosenAt    time.Time `json:"chosen,omitzero"`
	LastOrder   time.Time `json:"tried,omitzero"`     // the start of the last order
	Running     bool      `json:"running,omitempty"`  // the last order has no result yet
	Forced      bool      `json:"demanded,omitempty"` // an administrator has asked for a renewal
	PausedUntil time.Time `json:"hold,omitzero"`      // set by Retry-After
	PausesAll   bool      `json:"holds_all,omitempty"`
	// AuthFailures and ForcedRenewals are token buckets, each stored as the time when it is full
	// again.
	AuthFailures   time.Time `json:"refusals,omitzero"`
	ForcedRenewals time.Time `json:"demands,omitzero"`
}

// renewalInfo is the authority's renewal information (ARI, RFC 9773).
type renewalInfo struct {
	From  time.Time `json:"from,omitzero"` // the window for the renewal; zero: there is none
	To    time.Time `json:"to,omitzero"`
	Check time.Time `json:"check,omitzero"` // when to ask again
}

func latest(times ...time.Time) time.Time { return slices.MaxFunc(times, time.Time.Compare) }

func earliest(times ...time.Time) time.Time { return slices.MinFunc(times, time.Time.Compare) }

func (r record) isValid(now time.Time) bool { return r.PEM != "" && !now.After(r.End) }

// isForeign reports whether the certificate comes from another authority than the current one.
func (r record) isForeign() bool { return r.PEM != "" && r.Issuer != r.Authority }

// regularRenewal returns the time for a renewal without ARI, as Let's Encrypt recommends it.
func (r record) regularRenewal() time.Time {
	life := r.End.Sub(r.Begin)
	if life < 10*24*time.Hour {
		return r.End.Add(-life / 2)
	}
	return r.End.Add(-life / 3)
}

// earliestOrder returns the earliest time at which the authority's limits allow a whole order.
func (r record) earliestOrder() time.Time {
	return latest(r.PausedUntil, r.AuthFailures.Add(
		-(authFailureBurst-authFailuresPerOrder)*authFailureRefill))
}

// needsRenewalInfo reports whether it is time to ask for renewal information.
func (r record) needsRenewalInfo(now time.Time) bool {
	return r.isValid(now) && !r.isForeign() && !now.Before(r.RenewalInfo.Check)
}

// yieldsTo reports whether a leader with another authority in its settings may take the record.
// During a rolling restart the later start wins, so that no leader goes back to the staging server.
func (r record) yieldsTo(started, now time.Time) bool {
	return r.Authority == "" || started.After(r.ChosenAt) || now.Sub(r.Due) > time.Hour
}

// hasFutureTime reports whether the record has a time that was written by a clock far ahead of now.
func (r record) hasFutureTime(now time.Time) bool {
	limit := now.Add(time.Hour)
	return latest(r.LastOrder, r.ChosenAt, r.RenewalInfo.Check.Add(-maxARIInterval)).After(limit) ||
		r.Due.After(latest(r.End, limit.Add(maxRetryAfter)))
}

// choose directs the orders to an authority, and begins their schedule anew. It keeps the schedule
// of a record that had no authority, unless its certificate is another one's.
func (r *record) choose(authority string, started, now time.Time) {
	started = earliest(started, now) // the clock may have been set back since
	if r.Authority == "" && (r.PEM == "" || r.Issuer == authority) {
		r.Authority, r.ChosenAt = authority, started
		return
	}
	*r = record{PEM: r.PEM, Begin: r.Begin, End: r.End, Issuer: r.Issuer,
		IssuerAssumed: r.IssuerAssumed, Authority: authority, ChosenAt: started, Due: now}
	if r.Issuer == authority {
		r.Due = r.regularRenewal()
	}
}

// begin records an order as if it had failed in the worst way. The limits then hold even if its
// result is never recorded.
func (r *record) begin(now time.Time) {
	r.AuthFailures = latest(r.AuthFailures, now).Add(authFailuresPerOrder * authFailureRefill)
	r.Failures++
	r.LastOrder, r.Running, r.Forced = now, true, false
	r.retryLater(now)
}

func (r *record) retryLater(now time.Time) {
	pause := syncs.Backoff(firstRetry, maxRetry, 2*(r.Failures-1))
	r.Due = latest(now.Add(pause), r.earliestOrder())
}

// finish records the result of the order that begin has recorded.
func (r *record) finish(o orderResult, now time.Time) {
	r.AuthFailures = r.AuthFailures.Add(
		time.Duration(o.authFailures-authFailuresPerOrder) * authFailureRefill)
	if o.err != nil {
		r.Running, r.Error = false, fmt.Sprintf("%.1000s", o.err)
		r.PausedUntil, r.PausesAll = now.Add(o.retryAfter), o.limitsAll
		if r.PausesAll {
			r.PausedUntil = earliest(r.PausedUntil, now.Add(maxSharedRetryAfter))
		}
		r.retryLater(now)
		return
	}
	*r = record{PEM: o.pem, Begin: o.cert.Leaf.NotBefore, End: o.cert.Leaf.NotAfter,
		Issuer: r.Authority, Authority: r.Authority, ChosenAt: r.ChosenAt, LastOrder: r.LastOrder,
		AuthFailures: r.AuthFailures, ForcedRenewals: r.ForcedRenewals}
	r.renewAt(r.regularRenewal())
}

// renewAt schedules the renewal. A wrong clock or window must neither let the certificate expire
// nor cause one order after the other.
func (r *record) renewAt(t time.Time) {
	life := r.End.Sub(r.Begin)
	r.Due = latest(earliest(t, r.End.Add(-life/20)), r.LastOrder.Add(min(time.Hour, life/3)),
		r.earliestOrder())
}

// setRenewalWindow moves the renewal to the time that was selected in a new window. Retries and
// renewals on demand keep their time.
func (r *record) setRenewalWindow(from, to, selected time.Time) {
	if from.Equal(r.RenewalInfo.From) && to.Equal(r.RenewalInfo.To) {
		return
	}
	r.RenewalInfo.From, r.RenewalInfo.To = from, to
	if r.Failures == 0 && !r.Forced {
		r.renewAt(selected)
	}
}

// forceRenewal makes the order due now. Otherwise it returns the limit that forbids this, and its
// end.
func (r *record) forceRenewal(now, pausedUntil time.Time) (limit string, until time.Time) {
	if until := latest(r.PausedUntil, pausedUntil); now.Before(until) {
		return "the authority has asked for a pause", until
	}
	if until := r.earliestOrder(); now.Before(until) {
		return "too many of its validations have failed", until
	}
	if r.isValid(now) && !r.isForeign() && r.Failures == 0 && now.Before(r.Due) {
		if until := r.ForcedRenewals.Add(-(forceBurst - 1) * forceRefill); now.Before(until) {
			return "it was renewed on demand too often, and authorities issue few certificates a week " +
				"for one host", until
		}
		r.ForcedRenewals = latest(r.ForcedRenewals, now).Add(forceRefill)
	}
	r.Due, r.Forced = now, true
	return "", time.Time{}
}
