package pins

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
)

// SizesOn asks a member for the approximate sizes of pins. It returns one size for each CID, which
// is 0 if the member does not hold that pin.
type SizesOn func(ctx context.Context, member peer.ID, cids []clusterapi.Cid) ([]uint64, error)

// Usage returns the pins and bytes of all accounts that store something, by their IDs and without
// their names. It reads the whole pinset and commits nothing. The holders are asked for the sizes
// that the pinset lacks.
//
// The result includes every change that was acknowledged before the call, but is no snapshot. The
// caller must check that the owner of ctx may see all accounts.
func (p *Pinset) Usage(ctx context.Context, sizesOn SizesOn) (map[string]*api.AccountUsage, error) {
	ctx = authz.AsOperator(ctx)
	scan := usageScan{allocator: p.Allocator, sizesOn: sizesOn,
		accounts: make(map[string]*api.AccountUsage)}
	err := EachEntry(ctx, p.o.Consensus, func(e pinset.Entry) error { return scan.addPin(ctx, e) })
	if err == nil {
		err = scan.measure(ctx)
	}
	if err != nil {
		return nil, fmt.Errorf("count the pins of the accounts: %w", err)
	}
	for _, r := range p.Resources.registered {
		if r.Kind().ClaimPrefix != "" {
			continue
		}
		if err := r.Roots(ctx, func(root Root) error { return scan.addTree(ctx, root) }); err != nil {
			return nil, fmt.Errorf("count the %s of the accounts: %w", r.Kind().Name, err)
		}
	}
	return scan.accounts, nil
}

// usageScan is the state of one call of Usage. Its memory grows only with the number of accounts.
type usageScan struct {
	allocator *Allocator
	sizesOn   SizesOn
	accounts  map[string]*api.AccountUsage
	pending   []pinset.Entry // pins without a size, which are not counted yet
}

func (s *usageScan) of(account string) *api.AccountUsage {
	id := cmp.Or(account, authz.ByCluster)
	if s.accounts[id] == nil {
		s.accounts[id] = &api.AccountUsage{ID: id}
	}
	return s.accounts[id]
}

// addPin counts a pin, or keeps it for the next call of measure.
func (s *usageScan) addPin(ctx context.Context, e pinset.Entry) error {
	// A direct pin keeps the size of a recursive claim that has ended, so it is measured again.
	if e.Bytes > 0 && e.Pin.MaxDepth != 0 {
		s.count(ctx, e, e.Bytes)
		return nil
	}
	s.pending = append(s.pending, e)
	if len(s.pending) < sizeBatch {
		return nil
	}
	return s.measure(ctx)
}

// measure counts the pending pins. It asks one holder after the other for their sizes.
func (s *usageScan) measure(ctx context.Context) error {
	members, err := s.allocator.storingMembers(ctx)
	if err != nil {
		return err
	}
	sizes := make(map[clusterapi.Cid]uint64)
	for _, member := range s.allocator.Alive(members) {
		var cids []clusterapi.Cid
		for _, e := range s.pending {
			if sizes[e.Cid] == 0 && !e.Pin.IsRemotePin(member) {
				cids = append(cids, e.Cid)
			}
		}
		if len(cids) == 0 {
			continue
		}
		found, err := s.sizesOn(ctx, member, cids)
		if err != nil {
			continue // another holder may reply; otherwise the pins count as unmeasured
		}
		for i, c := range cids {
			sizes[c] = found[i]
		}
	}
	for _, e := range s.pending {
		s.count(ctx, e, sizes[e.Cid])
	}
	s.pending = s.pending[:0]
	return ctx.Err()
}

// count adds a pin once to each account that has a claim on it. A size of 0 is unknown.
func (s *usageScan) count(ctx context.Context, e pinset.Entry, size uint64) {
	accounts := make([]string, len(e.Claims))
	for i, c := range e.Claims {
		accounts[i] = authz.AccountOf(c)
	}
	slices.Sort(accounts)
	for _, account := range slices.Compact(accounts) {
		bytes := size
		if e.Pin.MaxDepth != 0 && claimsOnlyRoot(e, account) {
			root := e.Pin
			root.MaxDepth = 0
			bytes, _ = s.allocator.node.EstimateSize(ctx, root) // after a failure the size is unknown
		}
		usage := s.of(account)
		usage.Pins++
		usage.Bytes += bytes
		if bytes == 0 {
			usage.Unmeasured++
		}
	}
}

// addTree counts content that is kept without a claim. Every storing member has its blocks.
func (s *usageScan) addTree(ctx context.Context, root Root) error {
	// After a failure the size is unknown.
	bytes, _ := s.allocator.node.EstimateSize(ctx, clusterapi.PinCid(root.Cid))
	usage := s.of(root.Account)
	usage.FileBytes += bytes
	usage.FilesUnmeasured = usage.FilesUnmeasured || bytes == 0
	return ctx.Err()
}
