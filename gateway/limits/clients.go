package limits

import (
	"net/http"
	"net/netip"
	"time"
)

// ClientOptions bound the requests of one client. 0 means no limit unless noted.
type ClientOptions struct {
	// Client returns the key by which a request is counted, and whether it is counted.
	Client func(r *http.Request) (key netip.Addr, counted bool)

	Rate       float64 // requests a second, on average
	Burst      int     // requests that may come at once
	Concurrent int     // running requests

	PathLength int // bytes of the address; required
	PathDepth  int // parts of the path; required

	LeastPace float64       // minimum average read rate, in bytes a second
	Grace     time.Duration // how long a reader may pause; required with LeastPace

	Refused func(Kind) // called for each refusal; nil: no call
}

// Clients passes requests to next while each client stays within its limits. It refuses others with
// 400, 414, or 429 and a time to retry. It disconnects readers below the minimum rate.
func Clients(o ClientOptions, next http.Handler) http.Handler {
	if o.Refused == nil {
		o.Refused = ignoreRefusal
	}
	return &clients{ClientOptions: o, shape: shape{o.PathLength, o.PathDepth},
		tally: newTally(o.Rate, o.Burst, o.Concurrent), next: next}
}

type clients struct {
	ClientOptions
	shape shape
	tally *tally
	next  http.Handler
}

// ServeHTTP implements http.Handler.
func (c *clients) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	takeBody(w, r)
	if refused := c.shape.check(r); refused != nil {
		c.refuse(refused, w)
		return
	}
	if key, counted := c.Client(r); counted {
		v, refused := c.tally.enter(key, time.Now())
		if refused != nil {
			c.refuse(refused, w)
			return
		}
		defer c.tally.leave(v)
	}
	if c.LeastPace > 0 {
		p := &paced{ResponseWriter: w, rate: c.LeastPace, grace: c.Grace, credit: c.Grace}
		defer p.end()
		w = p
	}
	c.next.ServeHTTP(w, r)
}

func (c *clients) refuse(refused *refusal, w http.ResponseWriter) {
	c.Refused(refused.kind)
	refused.send(w)
}
