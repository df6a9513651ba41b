package ipns

import (
	"context"
	"fmt"
	"net/http"

	"github.com/ipfs/boxo/ipns"
	"github.com/ipfs/boxo/path"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/internal/httperr"
)

// leasedContext returns a context whose reads of names need no leader. They see every acknowledged
// change, unless this peer has lost its leader. After an error the context is ctx.
func (s *Service) leasedContext(ctx context.Context) (context.Context, error) {
	if consensus.IsStale(ctx) {
		return ctx, nil
	}
	if err := s.o.Values.Lease().EnsureUnlessLeaderless(ctx); err != nil {
		return ctx, httperr.With(http.StatusServiceUnavailable,
			fmt.Errorf("read record of a name: %w", err))
	}
	return consensus.WithStale(ctx), nil
}

// OwnRecord returns the valid record that the cluster has published for a name, or nil. It is for
// gateway clients, and never asks the network.
func (s *Service) OwnRecord(ctx context.Context, name ipns.Name) ([]byte, error) {
	rec, ours, err := s.publicRouter().find(ctx, name)
	if !ours {
		return nil, err
	}
	return rec, nil
}

// IsDirect reports whether the cluster's own record leads from an address straight to a CID, in
// this peer's applied state. Only a change of a leased value or the record's expiry changes such a
// target.
func (s *Service) IsDirect(ctx context.Context, address string) bool {
	p, err := path.NewPathFromSegments(path.IPNSNamespace, address)
	if err != nil {
		return false
	}
	found, _, ours := (&nameSystem{Service: s}).resolveOwn(consensus.WithStale(ctx), p)
	return ours && found.Err == nil && !found.Path.Mutable()
}
