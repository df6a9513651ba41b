package moves

import (
	"cmp"
	"context"
	"errors"
	"slices"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/ipld/unixfs"
	pinner "github.com/ipfs/boxo/pinning/pinner"
	"github.com/ipfs/go-cid"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/peer/ipfs/dags"
	"github.com/underlay/underlay/peer/ipfs/kuborepo"
)

// errAbsent is the usual reason why an item of a repository is missing from the cluster.
var errAbsent = errors.New("it is not in the cluster; adopt the repository again to get it")

// compare returns the repository's pins, keys and files that the cluster is missing. It collects
// the repository's other pins in r.seen, so that reportUnheld checks their holders.
func (r *run) compare(ctx context.Context) ([]problem, error) {
	state, err := r.repo.State()
	if err != nil {
		return []problem{{What: "the pins, keys and files", Reason: err.Error()}}, nil
	}
	defer state.Close()
	if err := r.catchUp(ctx); err != nil {
		return nil, err
	}
	pins, err := r.absentPins(ctx, state)
	if err != nil {
		return nil, err
	}
	keys := r.absentKeys(ctx, state)
	files, err := r.absentFiles(ctx, state)
	if err != nil {
		return nil, err
	}
	return slices.Concat(pins, keys, files), nil
}

// findPin reports whether the cluster pins a CID. A direct pin counts only if the parameter direct
// is true. Any pin that it finds is collected in r.seen, so that reportUnheld checks its holders.
func (r *run) findPin(ctx context.Context, c cid.Cid, direct bool) bool {
	pin, err := r.o.State.Local().Get(ctx, clusterapi.NewCid(c))
	if err != nil {
		return false
	}
	r.seen[pin.Cid] = true
	return direct || pin.MaxDepth != 0
}

func (r *run) absentPins(ctx context.Context, state *kuborepo.State) (absent []problem, err error) {
	// The empty directory is ignored, because "ipfs init" pins it in every repository.
	empty := unixfs.EmptyDirNode().Cid()
	err = state.Pins(ctx, func(p pinner.Pinned, damage error) error {
		switch {
		case damage != nil:
			absent = append(absent, problem{What: "a damaged pin", Name: p.Name, Reason: damage.Error()})
		case p.Key != empty && !r.findPin(ctx, p.Key, p.Mode == pinner.Direct):
			absent = append(absent, problem{What: p.Key.String(), Name: p.Name, Reason: errAbsent.Error()})
		}
		return nil
	})
	return absent, err
}

func (r *run) absentKeys(ctx context.Context, state *kuborepo.State) (absent []problem) {
	keys, err := state.Keys() // even with an error, Keys returns the readable keys
	if err != nil {
		absent = append(absent, problem{What: "the keystore", Reason: err.Error()})
	}
	for _, k := range keys {
		if k.Err != nil || r.isKeyMissing(ctx, state, k) {
			absent = append(absent, problem{What: "key " + k.Name, Reason: cmp.Or(k.Err, errAbsent).Error()})
		}
	}
	return absent
}

// isKeyMissing reports whether the cluster is missing a key of the repository. It ignores the
// node's own key "self" if no IPNS name was published with it.
func (r *run) isKeyMissing(ctx context.Context, state *kuborepo.State, k kuborepo.Key) bool {
	if id, err := peer.IDFromPrivateKey(k.Key); err == nil && k.Name == "self" {
		if record, err := state.Record(ctx, id); err == nil && record == nil {
			return false
		}
	}
	_, known, err := r.o.Keys.Adopt(ctx, k.Name, k.Key, true)
	return err != nil || !known
}

func (r *run) absentFiles(ctx context.Context, state *kuborepo.State) ([]problem, error) {
	theirs, err := topFolder(ctx, dags.LocalDAG(repoBlockstore{r.o.Node.Blockstore, r}), state)
	if err != nil {
		return []problem{{What: "the files", Reason: err.Error()}}, nil
	}
	ours, err := r.topOfFiles(ctx)
	if err != nil {
		return nil, err
	}
	var absent []problem
	for _, e := range theirs {
		if !ours[e.Cid] && !r.findPin(ctx, e.Cid, false) {
			absent = append(absent, problem{What: e.Cid.String(), Name: "/" + e.Name,
				Reason: "it is neither in the top folder of the cluster's files nor pinned; keep it with " +
					"\"underlay pin add\""})
		}
	}
	return absent, nil
}
