package publish

import (
	"context"
	"math/rand/v2"
	"reflect"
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

// sizer completes the sizes of a list, one part at a time.
type sizer struct {
	*Lists
	previous           ipld.Node     // the root of the previous version; may be nil
	reading, measuring time.Duration // the time that is left for each
	incomplete         bool
}

// withSizes returns the entries with their sizes, and whether all of those are known. It measures
// local blocks. Sizes in the previous version take precedence, so that a leader with other blocks
// rewrites no page. The caller must close the result.
func (l *Lists) withSizes(ctx context.Context, entries *pages.Set,
	previous string) (_ *pages.Set, complete bool, _ error) {
	s := sizer{Lists: l, previous: l.rootOf(ctx, previous), reading: pagesTimeout,
		measuring: sizesTimeout}
	sized := &pages.Set{Dir: l.tempDir()}
	// The order is random, so that slow content cannot use up the time of every update.
	for _, number := range rand.Perm(pages.Parts) {
		part, err := entries.Part(number)
		if len(part) > 0 {
			rand.Shuffle(len(part), reflect.Swapper(part))
			within(ctx, &s.reading, func(ctx context.Context) { s.copySizes(ctx, number, part) })
			within(ctx, &s.measuring, func(ctx context.Context) { s.measure(ctx, part) })
		}
		for i := 0; err == nil && i < len(part); i++ {
			err = sized.Add(part[i])
		}
		if err != nil {
			sized.Close()
			return nil, false, err
		}
	}
	return sized, !s.incomplete, nil
}

// within calls f with a timeout of the time that is left, and subtracts the time that f takes.
func within(ctx context.Context, left *time.Duration, f func(context.Context)) {
	deadline := time.Now().Add(*left)
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	f(ctx)
	*left = time.Until(deadline)
}

// copySizes gives the entries of a part the sizes that are readable in the previous version.
func (s *sizer) copySizes(ctx context.Context, number int, part []pages.Entry) {
	if s.previous == nil {
		return
	}
	wanted := make(map[cid.Cid]*pages.Entry, len(part))
	for i := range part {
		wanted[part[i].Cid] = &part[i]
	}
	// After an error, the rest is measured again.
	_ = pages.ReadPart(ctx, s.peer.Node().DAG, s.previous, number, func(old pages.Entry) error {
		if e := wanted[old.Cid]; e != nil && old.Size > 0 && old.Direct == e.Direct {
			e.Size = old.Size
		}
		return nil
	})
}

// measure completes the sizes from local blocks, until ctx ends.
func (s *sizer) measure(ctx context.Context, part []pages.Entry) {
	for i := range part {
		e := &part[i]
		if e.Size == 0 && ctx.Err() == nil {
			pin := clusterapi.PinCid(clusterapi.NewCid(e.Cid))
			if e.Direct {
				pin.MaxDepth = 0
			}
			e.Size, _ = s.peer.LocalPins().EstimateSize(ctx, pin) // a size is only a hint
		}
		s.incomplete = s.incomplete || e.Size == 0
	}
}

// stage stores the blocks of a version until release is called, and describes it in r.
func (l *Lists) stage(ctx context.Context, all *pages.Set, r *list) (release func(), err error) {
	r.Pins, r.Bytes, r.Problem = all.Summary().Entries, all.Summary().Bytes, ""
	return l.peer.Pinset().Stage(ctx,
		func(ctx context.Context, _ pins.Write, dag ipld.DAGService) ([]clusterapi.Cid, error) {
			root, err := pages.Build(ctx, dag, all)
			r.Cid = root.String()
			return []clusterapi.Cid{clusterapi.NewCid(root)}, err
		})
}

// nameRequest returns the request that publishes the staged version.
func (l list) nameRequest() api.NameRequest {
	// A list has checks of its own for a name that is down.
	return api.NameRequest{Cid: l.Cid, Project: listProject, Force: true}
}
