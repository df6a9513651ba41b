package gateway

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/ipfs/boxo/namesys"
	"github.com/ipfs/boxo/path"

	"github.com/underlay/underlay/gateway/headerhook"
	"github.com/underlay/underlay/internal/loops"
	"github.com/underlay/underlay/internal/syncs"
)

const (
	// publicLookupInterval is the usual time between two lookups of the public host's DNSLink.
	publicLookupInterval = 10 * time.Second
	// firstLookupWait is how long the first lookup may delay the start.
	firstLookupWait = 2 * time.Second
)

// publicSite is the website that a DNSLink puts on Options.PublicHost. The record is looked up in
// the background, so no request for that host waits for DNS. As a name system, it resolves the host
// from the last lookup and passes on all other names.
type publicSite struct {
	namesys.NameSystem
	host  string // empty if the host has an entry in the settings, or cannot have a website
	sites Sites
	link  *atomic.Pointer[dnsLink] // holds nil until DNS has responded; outlasts a reload

	interval time.Duration // between two lookups
}

// lookupInterval shortens publicLookupInterval to Ipns.MaxCacheTTL, down to a second.
func lookupInterval(maxCacheTTL time.Duration) time.Duration {
	return min(publicLookupInterval, max(maxCacheTTL, time.Second))
}

// dnsLink is the last known DNSLink of a host.
type dnsLink struct {
	namesys.Result       // without a path if the host has no record
	err            error // of the last lookup
}

// watchedHost returns the public host if the rules for hosts without an entry make it both a
// gateway and a possible website, and otherwise "".
func (h hostRules) watchedHost(public string) string {
	_, named := h.ruleFor(public)
	if named || !h.servesOthers || h.noDNSLink || !strings.Contains(public, ".") || isAddress(public) {
		return ""
	}
	return public
}

// isAt reports whether a host, with or without a port, is the watched one.
func (s *publicSite) isAt(host string) bool {
	name, _, _ := strings.Cut(host, ":")
	return s.host != "" && name == s.host
}

func (s *publicSite) exists() bool {
	link := s.link.Load()
	return link != nil && link.Path != nil
}

// isGatewayPath reports whether the public host keeps a path even if it has a website. The
// cluster's links lead to these paths.
func isGatewayPath(path string) bool {
	return isContentPath(path) || strings.HasPrefix(path, routingPath)
}

// uncachedWhileUnknown keeps the gateway's own pages out of caches while they may hide a website.
func (s *publicSite) uncachedWhileUnknown(pages http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !s.isAt(r.Host) || s.link.Load() != nil {
			pages.ServeHTTP(w, r)
			return
		}
		headerhook.Serve(pages, w, r, func(h http.Header) { h.Set("Cache-Control", "no-store") })
	})
}

// Resolve implements namesys.Resolver for policy.Policy.Names, which resolves one step at a time.
func (s *publicSite) Resolve(ctx context.Context, p path.Path,
	options ...namesys.ResolveOption) (namesys.Result, error) {
	link := s.link.Load()
	if link == nil || link.Path == nil || p.Segments()[1] != s.host {
		return s.NameSystem.Resolve(ctx, p, options...)
	}
	below := strings.TrimPrefix(p.String(), "/ipns/"+s.host)
	to, err := path.NewPath(strings.TrimSuffix(link.Path.String(), "/") + below)
	if err != nil {
		return namesys.Result{}, err
	}
	return namesys.Result{Path: to, TTL: link.TTL, LastMod: link.LastMod}, link.err
}

// refresh looks up the DNSLink. A failed lookup does not change whether the website exists.
func (s *publicSite) refresh(ctx context.Context) error {
	if s.host == "" {
		s.link.Store(nil)
		return nil
	}
	found, err := s.lookUp(ctx)
	switch {
	case err == nil, errors.Is(err, namesys.ErrResolveRecursion):
		s.link.Store(&dnsLink{found, err})
	case errors.Is(err, namesys.ErrMissingDNSLinkRecord):
		s.link.Store(&dnsLink{})
	default:
		if last := s.link.Load(); last != nil { // the name system has no stale version left
			s.link.Store(&dnsLink{last.Result, err})
		}
		return err
	}
	return nil
}

func (s *publicSite) lookUp(ctx context.Context) (namesys.Result, error) {
	_, published, err := s.sites.At(ctx, s.host)
	if err != nil {
		return namesys.Result{}, err
	}
	if published { // the name hides the record, and its versions must not be cached
		return namesys.Result{}, namesys.ErrMissingDNSLinkRecord
	}
	p, err := path.NewPath("/ipns/" + s.host)
	if err != nil {
		return namesys.Result{}, err
	}
	return s.NameSystem.Resolve(ctx, p, namesys.ResolveWithDepth(1))
}

// watchPublicSite refreshes the public host's DNSLink until Close. It returns after the first
// lookup, or after firstLookupWait, so that the first visitors get the website too.
func (g *Gateway) watchPublicSite(first *publicSite, set *loops.Set) {
	refreshed := make(chan struct{}, 1)
	g.background.Go(loops.WithSet(context.Background(), set), func(ctx context.Context) {
		ctx, loop := loops.Start(ctx, "look up the gateway's DNSLink", loops.Quick)
		defer loop.Stop()
		loop.Begin()
		for failures := 0; ctx.Err() == nil; {
			site := cmp.Or(g.active.Load().public, first)
			err := site.refresh(ctx)
			syncs.Notify(refreshed)
			if err == nil {
				failures = 0
				loop.Tick(ctx, site.interval)
				continue
			}
			if failures == 0 && ctx.Err() == nil {
				g.serverOptions.Logger.Warn("cannot look up the DNSLink of the gateway's host; retrying",
					"host", site.host, "error", err)
			}
			loop.Fail(err)
			loop.Sleep(ctx, syncs.Backoff(time.Second, publicLookupInterval, failures), nil)
			failures++
		}
	})
	syncs.Await(context.Background(), refreshed, firstLookupWait)
}
