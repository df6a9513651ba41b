package moves

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/peer/ipfs/kuborepo"
	"github.com/underlay/underlay/peer/pins/pinstatus"
)

// release copies the blocks of an adopted kubo repository into this peer's store. It reports
// everything that would be lost if the repository were deleted. It releases nothing while the
// cluster lacks pins, keys or files of the repository, unless the request gives them up.
func (r *run) release(ctx context.Context, adopted bool) error {
	dir := r.request.From
	present := kuborepo.Is(dir)
	switch {
	// An earlier attempt has finished the release, but could not save the move's final state.
	case !adopted && r.resumed:
		return nil
	case !adopted:
		return fmt.Errorf("%s has released %s already, or has never adopted it; in that case adopt it "+
			"first", r.o.Name, dir)
	case r.dry && !present:
		return nil
	}
	r.update(func(m *move) { m.State = api.MoveReleasing })
	var absent []problem
	if present {
		var err error
		absent, err = r.compare(ctx)
		if err != nil {
			return fmt.Errorf("compare %s with the cluster: %w", dir, err)
		}
	}
	if err := r.checkAbsent(ctx, absent); err != nil {
		return err
	}
	if err := r.copyBlocks(ctx); err != nil {
		return err
	}
	if err := r.reportUnheld(ctx); err != nil {
		return err
	}
	switch {
	case r.dry:
	case !present:
		r.note("%s has forgotten %s, and fetches its pinned blocks from other nodes", r.o.Name, dir)
	case len(absent)+r.record.Incomplete+r.record.Refused > 0:
		r.note("%s no longer uses %s; keep it if you need the items above", r.o.Name, dir)
	default:
		r.note("%s no longer uses %s; you may delete it", r.o.Name, dir)
	}
	return nil
}

// copyBlocks copies the repository's blocks into this peer's store. It collects the pins that still
// miss blocks in r.seen, so that reportUnheld checks their holders.
func (r *run) copyBlocks(ctx context.Context) error {
	if r.dry {
		return r.repo.Each(ctx, func(hash multihash.Multihash) error {
			size, err := r.repo.Size(hash)
			if err != nil {
				return err
			}
			r.countBytes(size)
			return nil
		})
	}
	damaged := func(hash multihash.Multihash) {
		// report can fail here only if ctx is cancelled, which the call of Release below notices too.
		_ = r.report(ctx, "block "+cid.NewCidV1(cid.Raw, hash).String(), "",
			errors.New("it is damaged; if a pin needs it, the peer asks other nodes for it"))
	}
	if err := r.o.Local.Adopted().Release(ctx, r.request.From, r.countBytes, damaged); err != nil {
		return err
	}
	return r.o.Local.FindDamaged(ctx, func(c cid.Cid) { r.seen[clusterapi.NewCid(c)] = true })
}

// checkAbsent fails if the cluster is missing items of the repository, and reports a problem for
// each. If the request gives them up, it adds only notes.
func (r *run) checkAbsent(ctx context.Context, absent []problem) error {
	if len(absent) == 0 {
		return nil
	}
	lacks := fmt.Sprintf("the cluster lacks %s of the repository", human.Plural(len(absent), "item"))
	if r.request.Lost {
		r.note("%s:", lacks)
		for _, p := range absent[:min(len(absent), maxListed-2)] {
			r.note("  %s %s", p.What, p.Name)
		}
		return nil
	}
	for _, p := range absent {
		if err := r.report(ctx, p.What, p.Name, errors.New(p.Reason)); err != nil {
			return err
		}
	}
	return fmt.Errorf("nothing was released, because %s; adopt it again, or give up what is missing "+
		"with --release --lost", lacks)
}

// reportUnheld reports a problem for each pin that no member holds completely. It checks only the
// pins that the release has collected in r.seen: those of the repository, and those that miss
// blocks on this peer.
func (r *run) reportUnheld(ctx context.Context) error {
	r.pending = slices.Collect(maps.Keys(r.seen))
	return r.eachUnderReplicated(ctx, func(c clusterapi.Cid, s pinstatus.Summary) error {
		if s.Held() > 0 || s.Sharded {
			return nil
		}
		// The pin is read only for its name. After an error, the problem is reported without a name.
		pin, _ := r.o.State.Local().Get(ctx, c)
		return r.report(ctx, c.String(), pin.Name, missingError{errUnheld})
	})
}
