package ipns

import (
	"context"
	"time"

	"github.com/ipfs/boxo/ipns"
	"github.com/ipfs/boxo/namesys"
	"github.com/ipfs/boxo/path"

	"github.com/underlay/underlay/peer/ipfs"
)

// This file spares commands the reads of a name and the check of its signature, while no leased
// value changes. They still pass a barrier. The gateway has its own cache; see Service.IsDirect.

// directCacheSize is the number of addresses whose targets a peer keeps.
const directCacheSize = 1024

// recordTarget is the decoded content of a record.
type recordTarget struct {
	base path.Path
	ttl  time.Duration
	end  time.Time // zero: unreadable
}

func decodeTarget(raw []byte) (t recordTarget, _ error) {
	rec, err := ipns.UnmarshalRecord(raw)
	if err != nil {
		return t, err
	}
	if t.ttl, err = rec.TTL(); err != nil {
		t.ttl = namesys.DefaultResolverCacheTTL
	}
	t.end, _ = rec.Validity() // zero after an error
	t.base, err = rec.Value()
	return t, err
}

// resolve returns the path to which the record leads p, and how long that may be cached.
func (t recordTarget) resolve(p path.Path, now time.Time) namesys.AsyncResult {
	joined, err := join(t.base, p)
	if err != nil {
		return namesys.AsyncResult{Err: err}
	}
	if !t.end.IsZero() {
		t.ttl = min(t.ttl, t.end.Sub(now))
	}
	// LastMod is the present, as kubo sets it for a new record.
	return namesys.AsyncResult{Path: joined, TTL: max(t.ttl, zeroTTL), LastMod: time.Now()}
}

// directTarget is the CID, or the path below one, to which the cluster's own record has led an
// address.
type directTarget struct {
	recordTarget
	revision uint64 // of the leased values, from before the name was read
}

func (s *Service) leasedRevision() uint64 {
	revision, _ := s.o.Values.Lease().Revision()
	return revision
}

// resolveCached resolves p if the cached target of its address is still current.
func (s *nameSystem) resolveCached(ctx context.Context,
	p path.Path) (_ namesys.AsyncResult, done bool) {
	if s.public || !p.Mutable() {
		return namesys.AsyncResult{}, false
	}
	known, ok := s.direct.Get(p.Segments()[1])
	// The first comparison saves a barrier, which the full resolution would repeat.
	if !ok || known.revision != s.leasedRevision() || ipfs.DenylistsOf(s.node).CheckPath(p) != nil {
		return namesys.AsyncResult{}, false
	}
	if err := s.catchUpError(ctx, s.o.Values.Barrier(ctx)); err != nil {
		return namesys.AsyncResult{Err: err}, true
	}
	now := s.o.Now()
	if known.revision != s.leasedRevision() || now.After(known.end) {
		return namesys.AsyncResult{}, false
	}
	return known.resolve(p, now), true
}
