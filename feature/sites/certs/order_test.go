package certs

import (
	"errors"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/mholt/acmez/v3/acme"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/test/testkit"
)

func TestOwnHostNeedsNoVisitor(t *testing.T) {
	c := newCluster(t)
	a := c.startPebble()
	c.lead(a)
	c.expectMissing(c.host)
	c.after(0)
	c.leaf()
	c.expectMissing()
	if got, err := c.Issuers(c.ctx); fmt.Sprint(got) != "[ca.test]" {
		t.Errorf("issuers %v, %v", got, err)
	}
}

func TestChangeOfAuthority(t *testing.T) {
	c := newCluster(t)
	staging, production := c.startPebble(), c.startPebble()
	unrestarted := c.lead(staging)
	c.after(0)
	production.refuseOnce(orderPath, http.StatusTooManyRequests, "60", "too many certificates")
	restarted := c.lead(production)
	c.after(0)
	if list, _ := c.List(c.ctx); !staging.hasIssued(c.leaf()) ||
		list[0].State != api.CertEarlierAuthority {
		t.Errorf("until the new certificate is there: %+v", list)
	}
	c.expectMissing(c.host)
	c.after(time.Minute)
	if !production.hasIssued(c.leaf()) || production.lastReplaces() != "" {
		t.Fatalf("not replaced by a first order: %+v", c.record().Error)
	}
	c.expectMissing()
	for _, leader := range []*Certs{unrestarted, restarted} {
		c.use(leader)
		c.after(time.Minute)
	}
	staging.expect(t, orderPath, 1, "after a leader with the old settings")
	production.expect(t, orderPath, 2, "after a leader with the old settings")
}

// oldRecord is the record of releases that knew no authority.
type oldRecord struct {
	PEM      string    `json:"pem,omitempty"`
	End      time.Time `json:"end,omitzero"`
	Due      time.Time `json:"due,omitzero"`
	Failures int       `json:"failures,omitempty"`
	Error    string    `json:"error,omitempty"`
}

// rewriteAsOld reads and writes the host's record as an earlier release does.
func (c *cluster) rewriteAsOld() {
	old := records.NewTable[oldRecord](c, c.hosts.Prefix)
	r, err := old.Get(c.ctx, c.host)
	if _, bad := parsePEM(r.Value.PEM); err != nil || bad != nil || r.Value.Due.Before(c.now()) {
		c.t.Fatalf("an earlier release finds no certificate, or orders one: %v, %v", err, bad)
	}
	testkit.Must(c.t, records.Commit(c.ctx, c, old.Set(r)))
}

func TestRecordsOfEarlierReleases(t *testing.T) {
	for name, test := range map[string]struct {
		earlier string // the authorities used, in turn; the last one has issued the certificate
		orders  int
	}{
		"same":                       {"P", 0},
		"same after staging":         {"SP", 0},
		"changed with the upgrade":   {"S", 1},
		"changed before the upgrade": {"PS", 1},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t)
			by := map[rune]*pebble{'S': c.startPebble(), 'P': c.startPebble()}
			for _, letter := range test.earlier {
				c.lead(by[letter])
				c.after(0)
			}
			c.rewriteAsOld()
			before := by['P'].count(orderPath)
			c.lead(by['P'])
			c.after(0)
			by['P'].expect(t, orderPath, before+test.orders, "after the upgrade")
			by['P'].expect(t, "/sign-me-up", 1, "after the upgrade")
			if !by['P'].hasIssued(c.leaf()) {
				t.Error("the certificate is the earlier authority's")
			}
		})
	}
}

// setRenewalWindow makes the authority suggest a window for the current certificate.
func (c *cluster) setRenewalWindow(p *pebble, from, to time.Duration) {
	at := func(d time.Duration) string { return c.now().Add(d).Format(time.RFC3339) }
	if err := p.db.SetARIResponse(c.leaf().SerialNumber,
		fmt.Sprintf(`{"suggestedWindow": {"start": %q, "end": %q}}`, at(from), at(to))); err != nil {
		c.t.Fatal(err)
	}
}

func TestRenewalInformation(t *testing.T) {
	c := newCluster(t)
	a := c.startPebble()
	c.lead(a)
	c.after(0)
	asked := a.count(advicePath)
	if c.record().RenewalInfo.From.IsZero() {
		t.Error("a new certificate has no window")
	}
	c.lead(a)
	c.after(5 * time.Hour)
	a.expect(t, advicePath, asked, "before its Retry-After of six hours")

	c.setRenewalWindow(a, 70*day, 71*day)
	c.after(65 * day)
	a.expect(t, orderPath, 1, "before a late window")
	c.setRenewalWindow(a, 100*day, 101*day)
	c.after(7 * time.Hour)
	if r := c.record(); r.End.Sub(r.Due) < day {
		t.Errorf("a window after the end at %v moves the renewal to %v", r.End, r.Due)
	}

	old, _ := acme.ARIUniqueIdentifier(c.leaf())
	c.setRenewalWindow(a, -2*time.Hour, -time.Hour) // as before a revocation
	c.after(7 * time.Hour)
	a.expect(t, orderPath, 2, "after a window in the past")
	if now, _ := acme.ARIUniqueIdentifier(c.leaf()); a.lastReplaces() != old || now == old {
		t.Errorf("the order replaces %q, want %q; the certificate is %q", a.lastReplaces(), old, now)
	}
}

func TestRenewalWithoutInformation(t *testing.T) {
	c := newCluster(t)
	a := c.startPebble()
	// The client caches directories by URL in the process, and another test may have had this port.
	const path = "/directory-without-information"
	a.directory = a.url + path
	a.front.Store(new(func(w http.ResponseWriter, r *http.Request) bool {
		if r.URL.Path != path {
			return false
		}
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"newNonce": "%s/nonce-plz", "newAccount": "%[1]s/sign-me-up",
			"newOrder": "%[1]s/order-plz"}`, a.url)
		return true
	}))
	c.lead(a)
	c.after(0)
	c.after(59 * day)
	a.expect(t, orderPath, 1, "before two thirds of the lifetime")
	c.after(2 * day)
	a.expect(t, orderPath, 2, "after two thirds of the lifetime")
	if a.lastReplaces() != "" {
		t.Error("the order has a field that the authority does not know")
	}
}

// Another address means another account, which may not replace the certificate of the first.
func TestRenewalWithAnotherAccount(t *testing.T) {
	c := newCluster(t)
	a := c.startPebble()
	c.lead(a)
	c.after(0)
	old := c.leaf()
	c.leadAs(a, "second@example.org")
	for _, pause := range []time.Duration{62 * day, time.Minute, 2 * time.Minute} {
		c.after(pause)
	}
	if c.leaf().Equal(old) {
		t.Errorf("not renewed: %s", c.record().Error)
	}
}

func TestRetryAfter(t *testing.T) {
	const limit, busy = http.StatusTooManyRequests, http.StatusServiceUnavailable
	date := time.Now().Add(3 * time.Hour).UTC().Format(http.TimeFormat)
	for name, test := range map[string]struct {
		path          string
		status        int
		after, detail string
		holdsAll      bool
	}{
		"host":    {orderPath, limit, "10800", "too many certificates (5) already issued", false},
		"date":    {orderPath, limit, date, "too many failed authorizations (5)", false},
		"orders":  {orderPath, limit, "10800", "too many new orders (300) from this account", true},
		"account": {"/sign-me-up", limit, "10800", "too many new registrations (10) from this IP", true},
		"load":    {orderPath, busy, "10800", "Service busy; retry later.", true},
		"nonce":   {"/nonce-plz", busy, "10800", "", true},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t)
			a := c.startPebble()
			a.refuseOnce(test.path, test.status, test.after, test.detail)
			c.lead(a)
			c.after(0)
			asked := a.count("/")
			c.lead(a)
			c.after(2 * time.Hour)
			if err := c.Order(c.ctx, c.host); err == nil || errors.Is(err, errOrdered) {
				t.Errorf("the check reports %v", err)
			}
			if _, err := c.Renew(c.ctx, c.host); httperr.Status(err) != limit {
				t.Errorf("a renewal on demand: %v", err)
			}
			_ = c.Order(c.ctx, "www."+c.host)
			c.after(0)
			if c.Has(c.ctx, "www."+c.host) == test.holdsAll || test.holdsAll && a.count("/") > asked ||
				c.Has(c.ctx, c.host) {
				t.Errorf("%d requests during the pause", a.count("/")-asked)
			}
			c.after(time.Hour + time.Minute)
			c.leaf()
		})
	}
}

func TestBusyAuthorityKeepsTheOrder(t *testing.T) {
	c := newCluster(t)
	a := c.startPebble()
	a.refuseOnce("/certZ/", http.StatusServiceUnavailable, "2", "Service busy; retry later.")
	c.lead(a)
	began := time.Now()
	c.after(0)
	old := c.leaf()
	if took := time.Since(began); took < 2*time.Second {
		t.Errorf("the request was repeated within %v", took)
	}
	a.refuseOnce(advicePath, http.StatusServiceUnavailable, "3600", "Service busy; retry later.")
	_, _ = c.Renew(c.ctx, c.host)
	began = time.Now()
	c.after(0)
	if c.leaf().Equal(old) || time.Since(began) >= orderTimeout {
		t.Errorf("the order has waited for renewal information: %s", c.record().Error)
	}
	a.expect(t, orderPath, 2, "for two certificates")
}

func TestFailedAuthorizations(t *testing.T) {
	c := newCluster(t)
	a := c.startPebble()
	c.blocked.Store(true)
	// Neither restarts nor visitors nor administrators get beyond five failures.
	for range 10 {
		c.lead(a)
		c.after(time.Minute)
		_ = c.Order(c.ctx, c.host)
		_, _ = c.Renew(c.ctx, c.host)
	}
	a.expect(t, "/chalZ/", 4, "within ten minutes")
	c.expectMissing(c.host)
	c.blocked.Store(false)
	c.after(4 * time.Minute)
	c.leaf()
}

func TestFullDisk(t *testing.T) {
	c := newCluster(t)
	a := c.startPebble()
	c.lead(a)
	c.after(0)
	old, asked := c.leaf(), a.count("/")
	c.full.Store(true)
	c.ahead.Add(int64(62 * day))
	if _, err := c.startDue(c.ctx); !errors.Is(err, consensus.ErrDiskFull) {
		t.Errorf("the duty returns %v", err)
	}
	c.jobs.Wait()
	a.expect(t, "/", asked, "on a full disk")
	if late, _, _ := c.Problems(c.ctx); len(late) != 1 {
		t.Errorf("overdue certificates: %v", late)
	}

	c.full.Store(false)
	a.front.Store(new(func(_ http.ResponseWriter, r *http.Request) bool {
		if strings.Contains(r.URL.Path, "/certZ/") {
			c.full.Store(true)
		}
		return false
	}))
	for deadline := time.Now().Add(time.Minute); c.leaf().Equal(old) || c.refused.Load() < 3; {
		_, _ = c.startDue(c.ctx)
		if !syncs.Sleep(c.ctx, 10*time.Millisecond) || time.Now().After(deadline) {
			t.Fatal("a certificate that cannot be stored is not served")
		}
	}
	issued := c.leaf()
	c.full.Store(false)
	c.jobs.Wait()
	c.lead(a)
	if !c.leaf().Equal(issued) {
		t.Error("the certificate was not stored")
	}
	a.expect(t, orderPath, 2, "after the disk was full during an order")
}

func TestRenewOnDemand(t *testing.T) {
	c := newCluster(t)
	a := c.startPebble()
	c.lead(a)
	c.after(0)
	for range forceBurst {
		old := c.leaf()
		for range 2 { // the second request joins the first
			if got, err := c.Renew(c.ctx, c.host); err != nil || !got.Ordering {
				t.Fatalf("%+v, %v", got, err)
			}
		}
		c.after(0)
		if c.leaf().Equal(old) || a.lastReplaces() == "" {
			t.Fatalf("the order replaces %q: %s", a.lastReplaces(), c.record().Error)
		}
	}
	c.lead(a)
	for host, want := range map[string]int{c.host: http.StatusTooManyRequests,
		"other.test": http.StatusNotFound} {
		if _, err := c.Renew(c.ctx, host); httperr.Status(err) != want {
			t.Errorf("%s: %v, want status %d", host, err, want)
		}
	}
	c.after(forceRefill)
	a.expect(t, orderPath, 1+forceBurst, "after a refusal")
	if _, err := c.Renew(c.ctx, c.host); err != nil {
		t.Errorf("two days later: %v", err)
	}
}

// A custom domain stays in the alert. A www counterpart without a DNS record leaves it.
func TestHostsThatKeepFailing(t *testing.T) {
	for name, unlisted := range map[string]bool{"listed": false, "unlisted": true} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t)
			c.own, c.unlisted = nil, unlisted
			a := c.startPebble()
			c.lead(a)
			_ = c.Order(c.ctx, c.host)
			c.expectMissing()
			for range maxFailures + 1 {
				a.refuseOnce(orderPath, http.StatusTooManyRequests, "", "paused")
				c.after(day)
			}
			if unlisted {
				c.expectMissing()
				return
			}
			c.expectMissing(c.host)
			c.after(checkedRetry)
			a.expect(t, orderPath, maxFailures+1, "during the backoff")
			for range 2 { // the new order does not hide the last failure
				err := c.Order(c.ctx, c.host)
				if !errors.Is(err, errOrdered) || !strings.Contains(err.Error(), "paused") {
					t.Errorf("the check reports %v", err)
				}
			}
			c.after(0)
			c.leaf()
		})
	}
}
