package moves

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/ipld/unixfs"
	pinner "github.com/ipfs/boxo/pinning/pinner"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multihash"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/records"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/peer/ipfs/kuborepo"
	"github.com/underlay/underlay/peer/pins/pinstatus"
)

// release copies the blocks of a repository, and lists everything that its deletion would lose.
func (r *run) release(ctx context.Context, adopted bool) error {
	dir := r.request.From
	present := kuborepo.Is(dir)
	switch {
	case !adopted && r.resumed: // finished, but the final state was not saved
		return nil
	case !adopted:
		return fmt.Errorf("%s has released %s already, or has never adopted it; in that case adopt it "+
			"first", r.o.Name, dir)
	case r.dry && !present:
		return nil
	}
	r.update(func(m *move) { m.State = wire.MoveReleasing })
	var absent []problem
	var err error
	if present {
		if absent, err = r.compare(ctx); err != nil {
			return fmt.Errorf("compare %s with the cluster: %w", dir, err)
		}
	}
	if err := cmp.Or(r.copyBlocks(ctx), r.reportAbsent(ctx, absent), r.reportUnheld(ctx)); err != nil {
		return err
	}
	switch {
	case r.dry:
	case !present:
		r.note("%s has forgotten %s, and fetches its pinned blocks from other nodes", r.o.Name, dir)
	case len(absent)+r.now.Incomplete+r.now.Refused > 0:
		r.note("%s no longer uses %s; keep it if you need the items above", r.o.Name, dir)
	default:
		r.note("%s no longer uses %s; you may delete it", r.o.Name, dir)
	}
	return nil
}

// copyBlocks copies the blocks into the store. It adds the pins that still lack some to r.seen.
func (r *run) copyBlocks(ctx context.Context) error {
	if r.dry {
		return r.repo.Each(ctx, func(hash multihash.Multihash) error {
			size, err := r.repo.Size(hash)
			r.copied(max(size, 0))
			return err
		})
	}
	damaged := func(hash multihash.Multihash) {
		_ = r.report(ctx, "block "+cid.NewCidV1(cid.Raw, hash).String(), "", // Release watches ctx
			errors.New("it is damaged; if a pin needs it, the peer asks other nodes for it"))
	}
	if err := r.o.Local.Adopted().Release(ctx, r.request.From, r.copied, damaged); err != nil {
		return err
	}
	return r.o.Local.FindDamaged(ctx, func(c cid.Cid) { r.seen[api.NewCid(c)] = true })
}

// compare returns the pins, keys and files of the repository that the cluster lacks. It adds the
// other pins to r.seen.
func (r *run) compare(ctx context.Context) (absent []problem, err error) {
	lacks := func(what, name string, err error) {
		err = cmp.Or(err, errors.New("it is not in the cluster; adopt the repository again to get it"))
		absent = append(absent, problem{What: what, Name: name, Reason: err.Error()})
	}
	state, err := r.repo.State()
	if err != nil {
		lacks("the pins, keys and files", "", err)
		return absent, nil
	}
	defer state.Close()
	if err := r.catchUp(ctx); err != nil {
		return nil, err
	}
	pinned := func(c cid.Cid, direct bool) bool {
		pin, err := r.o.State.Local().Get(ctx, api.NewCid(c))
		if err == nil {
			r.seen[pin.Cid] = true
		}
		return err == nil && (direct || pin.MaxDepth != 0)
	}
	empty := unixfs.EmptyDirNode().Cid() // `ipfs init` pins it
	if err := state.Pins(ctx, func(p pinner.Pinned, damage error) error {
		if damage != nil {
			lacks("a damaged pin", p.Name, damage)
		} else if p.Key != empty && !pinned(p.Key, p.Mode == pinner.Direct) {
			lacks(p.Key.String(), p.Name, nil)
		}
		return nil
	}); err != nil {
		return nil, err
	}
	keys, err := state.Keys()
	if err != nil {
		lacks("the keystore", "", err)
	}
	for _, k := range keys {
		if k.Err != nil || r.lacksKey(ctx, state, k) {
			lacks("key "+k.Name, "", k.Err)
		}
	}
	theirs, err := topFolder(ctx, ipfs.LocalDAG(withRepo{r.o.Node.Blockstore, r}), state)
	if err != nil {
		lacks("the files", "", err)
	}
	ours, err := r.topOfFiles(ctx)
	for _, e := range theirs {
		if !ours[e.Cid] && !pinned(e.Cid, false) {
			lacks(e.Cid.String(), "/"+e.Name, errors.New("it is neither in the top folder of the "+
				"cluster's files nor pinned; keep it with \"underlay pin add\""))
		}
	}
	return absent, err
}

// lacksKey ignores an identity that has published no name.
func (r *run) lacksKey(ctx context.Context, state *kuborepo.State, k kuborepo.Key) bool {
	if id, err := peer.IDFromPrivateKey(k.Key); err == nil && k.Name == "self" {
		if record, err := state.Record(ctx, id); record == nil && err == nil {
			return false
		}
	}
	_, known, err := r.o.Keys.Adopt(ctx, k.Name, k.Key, true)
	return !known || err != nil
}

// reportAbsent lists the result of compare as problems. After a complete adoption they are only a
// note, because the user has changed them since.
func (r *run) reportAbsent(ctx context.Context, absent []problem) error {
	earlier, err := r.all(ctx)
	if len(absent) > 0 && slices.ContainsFunc(earlier, func(old records.Record[move]) bool {
		m := old.Value // every full adoption counts the key self
		return m.Identity == r.repo.Identity.PeerID && m.Place == r.now.Place &&
			m.State == wire.MoveDone && m.Keys > 0 && m.Refused == 0
	}) {
		r.note("the cluster lacks %s of the repository, changed here or there since the adoption:",
			human.Plural(len(absent), "item"))
		for _, p := range absent[:min(len(absent), maxListed-2)] {
			r.note("  %s %s", p.What, p.Name)
		}
		return nil
	}
	for _, p := range absent {
		err = cmp.Or(err, r.report(ctx, p.What, p.Name, errors.New(p.Reason)))
	}
	return err
}

// reportUnheld lists the pins in r.seen that have no complete copy.
func (r *run) reportUnheld(ctx context.Context) error {
	r.pending = slices.Collect(maps.Keys(r.seen))
	return r.eachUnsafe(ctx, func(c api.Cid, s pinstatus.Summary) error {
		if s.Held() > 0 || s.Sharded {
			return nil
		}
		pin, _ := r.o.State.Local().Get(ctx, c) // only for its name
		return r.report(ctx, c.String(), pin.Name, missing{errUnheld})
	})
}
