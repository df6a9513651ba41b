package rpc

import (
	"context"
	"errors"
	"fmt"
	"math/bits"
	"net/http"
	"slices"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/go-cid"
	cmds "github.com/ipfs/go-ipfs-cmds"
	kuboconfig "github.com/ipfs/kubo/config"
	"github.com/ipfs/kubo/core"
	"github.com/ipfs/kubo/core/commands/cmdenv"
	"github.com/ipfs/kubo/core/corerepo"
	"github.com/ipfs/kubo/repo"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/peer/link"
	"github.com/underlay/underlay/proxy/member"
)

// Sizer returns the size of a repository and the size it can grow to, which kubo takes from its
// settings.
type Sizer func(context.Context) (clusterapi.IPFSRepoStat, error)

// statRepo is a repository that reports other sizes to kubo's repo/stat.
type statRepo struct {
	repo.Repo
	sizes corerepo.SizeStat
}

// GetStorageUsage implements repo.Repo.
func (r statRepo) GetStorageUsage(context.Context) (uint64, error) { return r.sizes.RepoSize, nil }

// Config implements repo.Repo.
func (r statRepo) Config() (*kuboconfig.Config, error) {
	own, err := r.Repo.Config()
	if err != nil {
		return nil, err
	}
	conf := *own
	conf.Datastore.StorageMax = "" // no limit
	if r.sizes.StorageMax != corerepo.NoLimit {
		conf.Datastore.StorageMax = fmt.Sprintf("%dB", r.sizes.StorageMax)
	}
	return &conf, nil
}

// statLocal serves repo/stat for this peer's node.
func statLocal(k kubo, o Options, node *core.IpfsNode) http.Handler {
	alone := func(context.Context, link.Members) ([]peer.ID, error) { return nil, nil }
	return withCount(o, alone, k.onNodeOf(func(r *http.Request) (*core.IpfsNode, error) {
		size, err := ownSize(r.Context(), o.Size)
		if err != nil {
			return nil, err
		}
		measured := ipfs.CopyNode(node)
		measured.Repo = statRepo{node.Repo, size}
		return measured, nil
	}))
}

func ownSize(ctx context.Context, measure Sizer) (corerepo.SizeStat, error) {
	size, err := measure(ctx)
	return corerepo.SizeStat{RepoSize: size.RepoSize, StorageMax: size.StorageMax}, err
}

// statCluster serves repo/stat for the cluster: the sizes and blocks of all peers as those of one
// node.
func statCluster(k kubo, o Options, blocks *clusterBlocks) http.Handler {
	remote := link.NewMethod[struct{}, corerepo.SizeStat](o.Peers,
		"/node/api/v0/repo/stat?size-only=true",
		link.CallTimeout, nil)
	sizeOf := func(ctx context.Context, id peer.ID) (corerepo.SizeStat, error) {
		if id == o.Peers.ID() {
			return ownSize(ctx, o.Size)
		}
		return remote.Call(ctx, id, struct{}{})
	}
	return withCount(o, member.Others, k.onNodeOf(func(r *http.Request) (*core.IpfsNode, error) {
		copies, err := o.Copies(r.Context())
		if err != nil {
			return nil, err
		}
		stores, err := o.Stores(r.Context())
		if err != nil {
			return nil, err
		}
		sizes, err := fetchSizes(r.Context(), sizeOf, stores, copies)
		if err != nil {
			return nil, err
		}
		node := ipfs.CopyNode(o.Node)
		node.Blockstore = blocks
		node.Repo = statRepo{o.Node.Repo, sizes}
		return node, nil
	}))
}

// withCount gives repo/stat the number of blocks on this peer and on some others. Kubo's command
// lists the blocks itself only if countBlocks cannot.
func withCount(o Options, others func(context.Context, link.Members) ([]peer.ID, error),
	next http.Handler) http.Handler {
	wrap := func(run cmds.Function) cmds.Function {
		return func(req *cmds.Request, res cmds.ResponseEmitter, env cmds.Environment) error {
			node, err := cmdenv.GetNode(env) // a copy for this request
			if err != nil {
				return err
			}
			if req.Options["size-only"] == true {
				return run(req, res, env)
			}
			ids, err := others(req.Context, o.Peers)
			if err != nil {
				return err
			}
			count, err := countBlocks(req.Context, o.Node, o.Peers, ids)
			if errors.Is(err, ipfs.ErrNoIndex) {
				return run(req, res, env)
			}
			if err != nil {
				return err
			}
			node.Blockstore = unlistedBlocks{node.Blockstore}
			return run(req, countEmitter{res, count}, env)
		}
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		next.ServeHTTP(w, withWrapper(r, wrap))
	})
}

// unlistedBlocks is a blockstore whose list is empty.
type unlistedBlocks struct{ blockstore.GCBlockstore }

// AllKeysChan implements blockstore.Blockstore.
func (unlistedBlocks) AllKeysChan(context.Context) (<-chan cid.Cid, error) {
	none := make(chan cid.Cid)
	close(none)
	return none, nil
}

// countEmitter sets the number of blocks in the output of repo/stat.
type countEmitter struct {
	cmds.ResponseEmitter
	count uint64
}

// Emit implements cmds.ResponseEmitter.
func (e countEmitter) Emit(value any) error {
	single, _ := value.(cmds.Single)
	stat, ok := single.Value.(*corerepo.Stat)
	if !ok {
		return fmt.Errorf("count the blocks: kubo's output is a %T", value)
	}
	stat.NumObjects = e.count
	return e.ResponseEmitter.Emit(value)
}

// fetchSizes returns the combined size of some peers. It reports those that do not reply as
// missing.
func fetchSizes(ctx context.Context,
	sizeOf func(context.Context, peer.ID) (corerepo.SizeStat, error),
	ids []peer.ID, copies int) (corerepo.SizeStat, error) {
	replies := syncs.Parallel(ids, func(id peer.ID) link.Reply[corerepo.SizeStat] {
		value, err := sizeOf(ctx, id)
		return link.Reply[corerepo.SizeStat]{ID: id, Value: value, Err: err}
	})
	err := errors.New("all of them are edges")
	var known []corerepo.SizeStat
	for _, a := range replies {
		if a.Err != nil {
			member.ReportMissing(ctx, a.ID)
			err = a.Err
			continue
		}
		known = append(known, a.Value)
	}
	if len(known) == 0 {
		return corerepo.SizeStat{}, fmt.Errorf("measure the peers' repositories: %w", err)
	}
	return clusterSize(known, copies), nil
}

// clusterSize returns the sizes that one node would report for the content of all peers, if each
// block has the given number of copies (on all peers if it is not positive). The used size is the
// average per copy, but at least the size of the fullest peer. The limit is the content that fits
// with each copy on a different peer.
func clusterSize(peers []corerepo.SizeStat, copies int) corerepo.SizeStat {
	if copies <= 0 || copies > len(peers) {
		copies = len(peers)
	}
	var total, largest uint64
	limits := make([]uint64, len(peers))
	for i, p := range peers {
		total += p.RepoSize
		largest = max(largest, p.RepoSize)
		limits[i] = p.StorageMax
	}
	return corerepo.SizeStat{RepoSize: max(largest, total/uint64(copies)),
		StorageMax: usableSpace(limits, copies)}
}

// usableSpace returns the largest amount that fits copies times on different peers: the greatest x
// for which copies * x <= the sum of min(limit, x).
func usableSpace(limits []uint64, copies int) uint64 {
	slices.Sort(limits)
	var below uint64 // sum of the limits below x
	for full, limit := range limits {
		// The other peers take one copy each; the full ones share the rest.
		if share := copies - (len(limits) - full); share > 0 {
			if x := below / uint64(share); x <= limit {
				return x
			}
		}
		sum, overflow := bits.Add64(below, limit, 0)
		if overflow > 0 {
			return corerepo.NoLimit
		}
		below = sum
	}
	return below / uint64(copies)
}
