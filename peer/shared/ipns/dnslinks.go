package ipns

import (
	"context"
	"errors"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"
	"github.com/ipfs/boxo/ipns"
	"github.com/ipfs/boxo/namesys"
	"github.com/ipfs/boxo/path"
)

// This file keeps a failing DNS resolver from delaying gateway clients, in the manner of RFC 8767.
// Each request still asks for a domain's DNSLink. If the answer is late or the lookup fails, the
// request gets the previous result. Only a domain's first requests wait until their own timeout.

const (
	// dnsWait is how long after the start of a lookup requests wait for it. dnsWaitAfterFailure
	// applies if the previous lookup has failed.
	dnsWait             = time.Second
	dnsWaitAfterFailure = 100 * time.Millisecond
	// dnsTimeout bounds a lookup, which may outlast its requests.
	dnsTimeout = 30 * time.Second
	// staleFor is how long an answer stands in for later ones, and staleTTL how long others may then
	// cache it.
	staleFor = 24 * time.Hour
	staleTTL = 30 * time.Second

	dnsCacheSize     = 10_000
	maxSharedLookups = 256 // further lookups end with their requests, and are not remembered
	longestDomain    = 253
)

// dnsResult is the outcome of the lookups of a domain.
type dnsResult struct {
	namesys.AsyncResult           // the last answer, or else the last failure
	answeredAt          time.Time // zero if DNS has never answered
	failing             bool      // the last lookup has failed
}

// dnsLookup is a running lookup, which requests share.
type dnsLookup struct {
	began  time.Time
	done   chan struct{}
	result namesys.AsyncResult // set before done is closed
	// overdue is set once a request has timed out. Later ones do not wait.
	overdue atomic.Bool
}

// dnsLinks has the results and the running lookups of DNSLinks, by domain.
type dnsLinks struct {
	results *lru.Cache[string, dnsResult]
	mu      sync.Mutex
	running map[string]*dnsLookup
}

// isDomain reports whether a path begins with a name that DNS resolves.
func isDomain(p path.Path) bool {
	segment := p.Segments()[1]
	_, err := ipns.NameFromString(segment)
	return p.Mutable() && err != nil && len(segment) <= longestDomain
}

// dnsLink resolves the domain in p by one step. ok is false if too many lookups are running.
func (s *nameSystem) dnsLink(ctx context.Context,
	p path.Path) (found namesys.AsyncResult, ok bool) {
	domain := p.Segments()[1]
	previous, known := s.links.results.Get(domain)
	lookup := s.lookUpDNSLink(domain)
	if lookup == nil && !known {
		return found, false
	}
	found = previous.stale(s.o.Now())
	if lookup != nil && !lookup.overdue.Load() {
		var late <-chan time.Time
		if known {
			late = time.After(previous.maxWait(s.o.Now()) - time.Since(lookup.began))
		}
		select {
		case <-lookup.done:
			found = lookup.result
		case <-late:
		case <-ctx.Done():
			if errors.Is(ctx.Err(), context.DeadlineExceeded) && time.Since(lookup.began) > dnsWait {
				lookup.overdue.Store(true)
			}
			return namesys.AsyncResult{Err: ctx.Err()}, true
		}
	}
	if found.Path != nil {
		found.Path, found.Err = join(found.Path, p)
	}
	return found, true
}

// maxWait returns how long requests wait for the lookup after this result.
func (r dnsResult) maxWait(now time.Time) time.Duration {
	switch {
	case r.failing:
		return dnsWaitAfterFailure
	case now.Sub(r.answeredAt) > staleFor:
		return dnsTimeout
	}
	return dnsWait
}

// stale returns the result in place of a newer one.
func (r dnsResult) stale(now time.Time) namesys.AsyncResult {
	if r.Err == nil && (r.Path == nil || now.Sub(r.answeredAt) > staleFor) {
		return namesys.AsyncResult{Err: errNoDNS}
	}
	r.TTL = shorterTTL(r.TTL, staleTTL)
	return r.AsyncResult
}

var errNoDNS = errors.New("look up a DNSLink: the DNS resolver does not answer")

// lookUpDNSLink returns the running lookup of a domain, or starts one. It returns nil if too many
// are running.
func (s *nameSystem) lookUpDNSLink(domain string) *dnsLookup {
	links := &s.links
	links.mu.Lock()
	defer links.mu.Unlock()
	if running := links.running[domain]; running != nil || len(links.running) >= maxSharedLookups {
		return running
	}
	domain = strings.Clone(domain) // it is a part of a longer path
	lookup := &dnsLookup{began: time.Now(), done: make(chan struct{})}
	if !s.background.Go(func() {
		lookup.result = s.queryDNS(domain)
		links.mu.Lock()
		defer links.mu.Unlock()
		delete(links.running, domain)
		close(lookup.done)
	}) {
		return nil
	}
	links.running[domain] = lookup
	return lookup
}

// queryDNS looks up a DNSLink and remembers the outcome. After a failure it returns the last
// answer, if there is one.
func (s *nameSystem) queryDNS(domain string) namesys.AsyncResult {
	ctx, cancel := context.WithTimeout(s.ctx, dnsTimeout)
	defer cancel()
	var to namesys.Result
	p, err := path.NewPathFromSegments(path.IPNSNamespace, domain)
	if err == nil {
		to, err = s.upstream.Resolve(ctx, p, namesys.ResolveWithDepth(1))
	}
	found, now := namesys.AsyncResult{Err: err}, s.o.Now()
	switch {
	case err == nil, errors.Is(err, namesys.ErrResolveRecursion):
		found = namesys.AsyncResult{Path: to.Path, TTL: to.TTL, LastMod: to.LastMod}
	case errors.Is(err, namesys.ErrMissingDNSLinkRecord),
		errors.Is(err, namesys.ErrMultipleDNSLinkRecords):
	default:
		last, _ := s.links.results.Get(domain)
		if last.Path == nil || now.Sub(last.answeredAt) > staleFor {
			last = dnsResult{AsyncResult: found}
		}
		last.failing = true
		s.links.results.Add(domain, last)
		return last.stale(now)
	}
	s.links.results.Add(domain, dnsResult{AsyncResult: found, answeredAt: now})
	return found
}
