package ipns

import (
	"context"
	"errors"
	"strings"
	"time"

	"github.com/ipfs/boxo/namesys"
	"github.com/ipfs/boxo/path"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/internal/request"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs"
)

// nameSystem resolves the cluster's names from its records, and publishes them. It resolves other
// names with upstream, one step at a time, because they may lead to a name of the cluster.
type nameSystem struct {
	*Service
	upstream namesys.NameSystem
	public   bool // for gateway clients
	stored   storedUse
}

var _ namesys.NameSystem = (*nameSystem)(nil)

// Resolve implements namesys.Resolver.
func (s *nameSystem) Resolve(ctx context.Context, p path.Path,
	options ...namesys.ResolveOption) (result namesys.Result, err error) {
	if !p.Mutable() { // most paths
		return namesys.Result{Path: p}, nil
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	err = namesys.ErrResolveFailed
	for found := range s.ResolveAsync(ctx, p, options...) {
		result = namesys.Result{Path: found.Path, TTL: found.TTL, LastMod: found.LastMod}
		err = found.Err
		if err != nil {
			break
		}
	}
	return result, err
}

// ResolveAsync implements namesys.Resolver.
func (s *nameSystem) ResolveAsync(ctx context.Context, p path.Path,
	options ...namesys.ResolveOption) <-chan namesys.AsyncResult {
	out := make(chan namesys.AsyncResult, 1)
	if found, done := s.resolveCached(ctx, p); done {
		out <- found
		close(out)
		return out
	}
	go func() {
		defer close(out)
		if err := request.Run(ctx, func() error {
			s.resolve(ctx, p, namesys.ProcessResolveOptions(options), 0, out)
			return nil
		}); err != nil {
			_ = syncs.Send(ctx, out, namesys.AsyncResult{Err: err})
		}
	}()
	return out
}

// resolve sends the results for p, each better than the one before. ttl is the shortest TTL of the
// steps that led to p, and limits the TTL of the results.
func (s *nameSystem) resolve(ctx context.Context, p path.Path, o namesys.ResolveOptions,
	ttl time.Duration, out chan<- namesys.AsyncResult) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel() // stops a step that is left early
	if s.public {
		var err error
		if ctx, err = s.leasedContext(ctx); err != nil {
			_ = syncs.Send(ctx, out, namesys.AsyncResult{Err: err})
			return
		}
	} else if err := ipfs.DenylistsOf(s.node).CheckPath(p); err != nil { // the gateway has its policy
		_ = syncs.Send(ctx, out, namesys.AsyncResult{Err: err})
		return
	}
	for found := range s.step(ctx, p, o) {
		if !isDomain(p) {
			found.TTL = max(found.TTL, zeroTTL)
		}
		found.TTL = shorterTTL(ttl, found.TTL)
		switch {
		case found.Err != nil && !errors.Is(found.Err, namesys.ErrResolveRecursion):
			_ = syncs.Send(ctx, out, found)
			return
		case !found.Path.Mutable():
			_ = syncs.Send(ctx, out, found)
		case o.Depth == 1:
			found.Err = namesys.ErrResolveRecursion
			_ = syncs.Send(ctx, out, found)
		default:
			below := o
			if below.Depth > 1 {
				below.Depth--
			}
			s.resolve(ctx, found.Path, below, found.TTL, out)
		}
	}
}

// zeroTTL stands for a record's TTL of 0, which forbids caching. In a result, 0 means an unknown
// TTL, which only a DNSLink has.
const zeroTTL = time.Nanosecond

// shorterTTL returns the shorter of two TTLs. Like boxo, it treats 0 as unknown and ignores it.
func shorterTTL(a, b time.Duration) time.Duration {
	if a <= 0 || b <= 0 {
		return max(a, b, 0)
	}
	return min(a, b)
}

// step resolves one name. If the result is another name, the error may be
// namesys.ErrResolveRecursion.
func (s *nameSystem) step(ctx context.Context, p path.Path,
	o namesys.ResolveOptions) <-chan namesys.AsyncResult {
	found, stored, done := s.resolveOwn(ctx, p)
	upstream := s.upstream
	if stored != nil {
		switch s.stored {
		case cacheByRecord:
			upstream, found.Err = s.searches.of(stored)
			done = found.Err != nil
		case trustRecord:
			var to recordTarget
			if to, found.Err = decodeTarget(stored); found.Err == nil {
				found = to.resolve(p, s.o.Now())
			}
			done = true
		}
	}
	if !done && s.public && isDomain(p) {
		found, done = s.dnsLink(ctx, p)
	}
	if !done {
		return upstream.ResolveAsync(ctx, p, namesys.ResolveWithDepth(1),
			namesys.ResolveWithDhtRecordCount(o.DhtRecordCount),
			namesys.ResolveWithDhtTimeout(o.DhtTimeout))
	}
	out := make(chan namesys.AsyncResult, 1)
	out <- found
	close(out)
	return out
}

// resolveOwn resolves a name that the cluster has published. For another name, it returns the
// record that a client has stored, or nil.
func (s *nameSystem) resolveOwn(ctx context.Context,
	p path.Path) (result namesys.AsyncResult, stored []byte, ours bool) {
	if !p.Mutable() {
		return result, nil, false
	}
	// The cache needs reads that are at least as new as the revision.
	ctx, revision := consensus.WithoutReadSnapshot(ctx), s.leasedRevision()
	name, known, err := s.lookUp(ctx, p.Segments()[1])
	if err != nil || !known {
		return namesys.AsyncResult{Err: err}, nil, err != nil // a domain
	}
	raw, ours, err := s.find(ctx, name)
	if err != nil {
		return namesys.AsyncResult{Err: err}, nil, true
	}
	if raw == nil && s.isNode(ctx, name) {
		if self, ok := s.publishedSelf(ctx); ok {
			result.Path, result.Err = join(self.AsPath(), p)
			result.TTL = namesys.DefaultResolverCacheTTL
			return result, nil, true
		}
	}
	shown, preview, err := s.publicSite(ctx, name, p.Segments()[1])
	switch {
	case err != nil:
		result.Err = err
	case shown.Gone != nil:
		result.Err = errGone
	case ours && !preview:
		to, err := decodeTarget(raw)
		if err != nil {
			return namesys.AsyncResult{Err: err}, nil, true
		}
		if !s.public && !to.base.Mutable() {
			s.direct.Add(p.Segments()[1], directTarget{to, revision})
		}
		result = to.resolve(p, s.o.Now())
	case shown.Label == "" || shown.Plain:
		return result, raw, false
	default: // a preview, or the record has expired while the cluster was off
		base, err := path.NewPath(shown.Current().Target())
		if err != nil {
			result.Err = errUnpublished
		} else {
			result.Path, result.Err = join(base, p)
		}
		result.TTL = siteTTL
	}
	result.LastMod = time.Now() // as kubo does for a new record
	return result, nil, true
}

// join replaces the name in p with base.
func join(base, p path.Path) (path.Path, error) {
	below := p.Segments()[2:]
	if strings.HasSuffix(p.String(), "/") {
		below = append(below, "")
	}
	if len(below) == 0 {
		return base, nil
	}
	return path.Join(base, below...)
}
