package moves

import (
	"context"
	"fmt"
	"io"
	"math"
	"slices"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/feature/moves/pinlist"
	"github.com/underlay/underlay/feature/s3"
	"github.com/underlay/underlay/peer/shared/files/damage"
)

// storeObject puts an exported object into its bucket. The move's progress counts it as a pin.
func (r *run) storeObject(ctx context.Context, c cid.Cid, e pinlist.Entry) error {
	if err := r.checkComplete(ctx, clusterapi.PinCid(clusterapi.NewCid(c))); err != nil {
		return err
	}
	object := s3.ExportedObject{Cid: c.String(), Options: e.PinOptions}
	if e.KeptBy != nil {
		object.Claim = e.KeptBy.Claim
	}
	return r.retry(ctx, func() error {
		found, err := r.adoptObject(ctx, c, object)
		if err != nil {
			return err
		}
		r.count(&r.record.Pins, found != s3.Absent)
		// An existing S3 object may have been restored without its blocks, so wait for its holders.
		if found != s3.Absent {
			r.awaitLater(c)
		}
		if found == s3.Earlier {
			r.note("some objects have been replaced or deleted since the export, and stay earlier versions")
		}
		return nil
	})
}

func (r *run) adoptObject(ctx context.Context, c cid.Cid,
	object s3.ExportedObject) (s3.Presence, error) {
	if s3.IsRedacted(object.Options) {
		return r.o.Buckets.AdoptRedacted(ctx, object, r.dry)
	}
	content, err := r.objectContent(ctx, c)
	if err != nil {
		return s3.Absent, err
	}
	return r.o.Buckets.AdoptObject(ctx, object, content)
}

// objectContent returns the bytes of a file, or nil in a dry run.
func (r *run) objectContent(ctx context.Context, c cid.Cid) (io.Reader, error) {
	if r.dry {
		return nil, nil
	}
	root, err := r.o.Node.DAG.Get(ctx, c)
	if err != nil {
		return nil, err
	}
	return damage.Read(ctx, r.o.Node.DAG, root, 0, math.MaxInt64)
}

// publish recreates a published name from an export, unless the cluster already has the name with
// that CID among its versions.
func (r *run) publish(ctx context.Context, c cid.Cid, as pinlist.Published) error {
	// An error of Get is treated as a missing name. If the name does exist, creating it fails, because
	// OverNothing forbids replacing it.
	if old, err := r.o.Sites.Get(ctx, as.Label); err == nil {
		if !slices.ContainsFunc(old.Versions, func(v api.Version) bool { return v.Cid == c.String() }) {
			return fmt.Errorf("the cluster has other content under this label; publish %s under another", c)
		}
		r.count(&r.record.Names, true)
		r.awaitLater(c)
		return nil
	}
	if !r.dry {
		first := api.NameRequest{Cid: c.String(), Title: as.Title, File: as.File, Over: api.OverNothing,
			Force: true} // it was public in the other cluster
		if _, err := r.o.Sites.Change(withAdoptAudit(ctx, "a name"), as.Label, first); err != nil {
			return err
		}
	}
	r.count(&r.record.Names, false)
	return nil
}
