package publish

import (
	"context"
	"maps"
	"slices"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/feature/mirrors/pages"
	"github.com/underlay/underlay/peer/pins"
)

const (
	// listProject marks the versions that are lists, even after their record is gone.
	listProject = "list of pins"

	// These limits apply to reading the sizes in the previous version, whose blocks may be lost.
	rootTimeout  = 3 * time.Second
	pagesTimeout = 30 * time.Second
	// sizesTimeout bounds the measuring in one update, for which other lists wait.
	sizesTimeout = 10 * time.Second
)

// rootOf returns the root block of a version, or nil unless that is available and a list.
func (l *Lists) rootOf(ctx context.Context, version string) ipld.Node {
	c, err := cid.Decode(version)
	if err != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, rootTimeout)
	defer cancel()
	root, err := l.peer.Node().DAG.Get(ctx, c)
	if err != nil || !pages.IsList(root) {
		return nil
	}
	return root
}

// readSizes returns the wanted entries that are readable in a version, without their names.
func (l *Lists) readSizes(ctx context.Context, version string, wanted entries) entries {
	root := l.rootOf(ctx, version)
	if root == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, pagesTimeout)
	defer cancel()
	known := make(entries)
	// After an error, fillSizes measures the rest again.
	_ = pages.Read(ctx, l.peer.Node().DAG, root, pages.MaxBytes, func(e pages.Entry) error {
		if _, ok := wanted[e.Cid]; ok {
			known[e.Cid] = pages.Entry{Cid: e.Cid, Direct: e.Direct, Size: e.Size}
		}
		return nil
	})
	return known
}

// fillSizes completes the sizes from local blocks, and reports whether all are known. Sizes in the
// previous version take precedence, so that a leader with other blocks rewrites no page.
func (l *Lists) fillSizes(ctx context.Context, all, previous entries) (complete bool) {
	ctx, cancel := context.WithTimeout(ctx, sizesTimeout)
	defer cancel()
	complete = true
	for c, e := range all {
		if old := previous[c]; old.Size > 0 && old.Direct == e.Direct {
			e.Size = old.Size
		}
		if e.Size == 0 && ctx.Err() == nil {
			pin := clusterapi.PinCid(clusterapi.NewCid(c))
			if e.Direct {
				pin.MaxDepth = 0
			}
			e.Size, _ = l.peer.LocalPins().EstimateSize(ctx, pin) // a size is only a hint
		}
		all[c], complete = e, complete && e.Size > 0
	}
	return complete
}

// stage stores the blocks of a version until release is called, and describes it in r.
func (l *Lists) stage(ctx context.Context, all entries, r *list) (release func(), err error) {
	r.Pins, r.Bytes, r.Problem = len(all), 0, ""
	for _, e := range all {
		r.Bytes += e.Size
	}
	return l.peer.Pinset().Stage(ctx,
		func(ctx context.Context, _ pins.Write, dag ipld.DAGService) ([]clusterapi.Cid, error) {
			root, err := pages.Build(ctx, dag, slices.Collect(maps.Values(all)))
			r.Cid = root.String()
			return []clusterapi.Cid{clusterapi.NewCid(root)}, err
		})
}

// nameRequest returns the request that publishes the staged version.
func (r list) nameRequest() api.NameRequest {
	return api.NameRequest{Cid: r.Cid, Project: listProject}
}
