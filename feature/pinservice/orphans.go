package pinservice

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
)

// orphans caches the requested CIDs whose pin was removed through another API. An update only
// checks the latest removals.
type orphans struct {
	mu   sync.Mutex
	seen uint64 // log index that the cache reflects
	cids map[clusterapi.Cid]bool
}

// isRequested reports whether a CID has a request, in any status.
func (s *Service) isRequested(ctx context.Context, c clusterapi.Cid) (bool, error) {
	requests, err := s.state.ValuesBetween(ctx, indexKeys(c), indexKeys(c)+"\x7f", 1)
	return len(requests) > 0, err
}

// currentOrphans returns the current orphans. The caller must not change them.
func (s *Service) currentOrphans(ctx context.Context) (map[clusterapi.Cid]bool, error) {
	o := &s.orphans
	o.mu.Lock()
	defer o.mu.Unlock()
	found := make(map[clusterapi.Cid]bool)
	check := func(c clusterapi.Cid) error {
		if pinned, err := s.state.Local().Has(ctx, c); err != nil || pinned {
			return err
		}
		requested, err := s.isRequested(ctx, c)
		if err != nil {
			return err
		}
		if requested {
			found[c] = true
		}
		return nil
	}
	removed, now, known := s.state.UnpinnedSince(o.seen)
	var err error
	if !known || o.cids == nil { // a restore can bring back requests without their pins
		err = s.eachRecord(ctx, query{}, perItem(func(r record) error { return check(r.pin.Cid) }))
	}
	if err == nil {
		err = perItem(check)(slices.AppendSeq(removed, maps.Keys(o.cids)))
	}
	if err != nil {
		return nil, fmt.Errorf("find requests without a pin: %w", err)
	}
	o.seen = now
	o.cids = found
	return found, nil
}
