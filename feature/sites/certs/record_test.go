package certs

import (
	"net/http"
	"testing"
	"time"
)

// The times that a wrong clock has written must not delay the orders after it is corrected.
func TestClockThatWasAhead(t *testing.T) {
	const year = 365 * day
	for name, test := range map[string]func(*cluster, *pebble){
		"during an order": func(c *cluster, p *pebble) {
			c.after(0)
			c.after(year)
			c.after(-year)
			old := c.leaf()
			c.after(80 * day)
			if c.leaf().Equal(old) {
				c.t.Errorf("the renewal is due at %v", c.record().Due)
			}
		},
		"during a failed order": func(c *cluster, a *pebble) {
			a.refuseOnce(orderPath, http.StatusTooManyRequests, "60", "too many new orders")
			c.after(year)
			c.after(-year)
			c.leaf()
		},
		"at the start": func(c *cluster, a *pebble) {
			c.ahead.Add(int64(year))
			c.lead(a)
			c.after(-year)
			production := c.startPebble()
			c.lead(production)
			c.after(0)
			if !production.hasIssued(c.leaf()) {
				c.t.Error("the certificate is the earlier authority's")
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t)
			a := c.startPebble()
			c.lead(a)
			test(c, a)
		})
	}
}

func TestAbsurdRetryAfter(t *testing.T) {
	for name, test := range map[string]struct {
		status int
		pause  time.Duration
	}{
		"one host":  {http.StatusTooManyRequests, 7 * day},
		"all hosts": {http.StatusServiceUnavailable, day},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCluster(t)
			a := c.startPebble()
			a.refuseOnce(orderPath, test.status, "999999999", "retry later")
			c.lead(a)
			c.after(0)
			c.after(test.pause - time.Hour)
			a.expect(t, orderPath, 1, "during the pause")
			c.after(time.Hour)
			c.leaf()
		})
	}
}
