package s3

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/feature/s3/buckets"
	"github.com/underlay/underlay/peer/pins/replication"
	"github.com/underlay/underlay/proxy/access"
	"github.com/underlay/underlay/proxy/fault"
	"github.com/underlay/underlay/proxy/rest"
)

// maxRequestBytes is the limit of the body of a REST request.
const maxRequestBytes = 64 << 10

// routes returns the routes in the REST API.
func (s *Service) routes() []access.Route {
	read := access.Row{Needs: access.Read, On: "one's own buckets"}
	write := access.Row{Needs: access.Add | access.Pin, On: "one's own buckets"}
	change := access.Row{Needs: access.Add | access.Pin, On: "one's own buckets", Audited: true}
	give := access.Row{Needs: access.Admin, On: "buckets", Audited: true}
	return []access.Route{
		{Pattern: "GET /buckets", Row: read, Handle: fault.List(rest.Returns(s.listBuckets))},
		{Pattern: "GET /buckets/{name}", Row: read, Handle: rest.WithParam(s.bucketParam, countBucket)},
		{Pattern: "POST /buckets/{name}/snapshot", Row: write,
			Handle: rest.WithParam(s.bucketParam, snapshotBucket)},
		{Pattern: "POST /buckets/{name}/give", Row: give,
			Handle: rest.WithParam(s.bucketParam, giveBucket)},
		{Pattern: "POST /buckets/{name}/kind", Row: change,
			Handle: rest.WithParam(s.bucketParam, setKind)},
		{Pattern: "POST /buckets/{name}/copies", Row: change,
			Handle: rest.WithParam(s.bucketParam, setCopies)},
		{Pattern: "DELETE /buckets/{name}/copies", Row: change,
			Handle: rest.WithParam(s.bucketParam, setCopies)},
	}
}

func (s *Service) listBuckets(r *http.Request) (any, error) {
	all, err := s.buckets.List(r.Context())
	if err != nil {
		return nil, err
	}
	list := make([]api.Bucket, len(all))
	for i, b := range all {
		list[i], err = withCopies(r.Context(), b)
		if err != nil {
			return nil, err
		}
	}
	return list, nil
}

// bucketParam returns the bucket of a request, if it is one of the caller's.
func (s *Service) bucketParam(r *http.Request) (*buckets.Bucket, error) {
	return s.buckets.OwnBucket(r.Context(), r.PathValue("name"))
}

// checkAction returns an error if the bucket's policy denies an action to a REST request.
func checkAction(r *http.Request, b *buckets.Bucket, action buckets.Action) error {
	may, err := b.Permission(r)
	if err != nil {
		return err
	}
	return may(buckets.AccessRequest{Action: action})
}

func countBucket(r *http.Request, b *buckets.Bucket) (any, error) {
	if err := checkAction(r, b, buckets.ListBucket); err != nil {
		return nil, err
	}
	objects, bytes, err := b.Count()
	if err != nil {
		return nil, err
	}
	shown, err := withCopies(r.Context(), b)
	if err != nil {
		return nil, err
	}
	shown.Objects, shown.Bytes = &objects, &bytes
	return shown, nil
}

func snapshotBucket(r *http.Request, b *buckets.Bucket) (any, error) {
	may, err := b.Permission(r)
	if err != nil {
		return nil, err
	}
	root, err := b.Snapshot(r.Context(), may)
	if err != nil {
		return nil, err
	}
	shown, err := withCopies(r.Context(), b)
	if err != nil {
		return nil, err
	}
	shown.Cid = root.String()
	return shown, nil
}

func giveBucket(r *http.Request, b *buckets.Bucket) (any, error) {
	var body api.BucketRequest
	if err := fault.ReadJSON(r, maxRequestBytes, &body); err != nil {
		return nil, err
	}
	if err := b.Give(r.Context(), body.Account); err != nil {
		return nil, err
	}
	return withCopies(r.Context(), b)
}

func setKind(r *http.Request, b *buckets.Bucket) (any, error) {
	if err := checkAction(r, b, buckets.SetKind); err != nil {
		return nil, err
	}
	var body api.KindRequest
	if err := fault.ReadJSON(r, maxRequestBytes, &body); err != nil {
		return nil, err
	}
	collect, err := rest.BoolParam(r, "collect")
	switch {
	case err != nil:
	case !collect:
		err = b.SetKind(r.Context(), buckets.Kind(body.Kind))
		if errors.Is(err, buckets.ErrHasObjects) {
			err = fmt.Errorf("%w. This request lacks collect=true; if it came from that command, "+
				"upgrade the program", err)
		}
	case body.Kind == api.Private:
		err = b.Privatize(r.Context())
	default:
		err = fault.Errorf(http.StatusBadRequest, "parameter collect: it is only for the kind private")
	}
	if err != nil {
		return nil, err
	}
	return withCopies(r.Context(), b)
}

// withCopies returns a bucket as clients see it, with its own number of copies, and the progress
// of a change of its kind.
func withCopies(ctx context.Context, b *buckets.Bucket) (api.Bucket, error) {
	copies, err := b.Copies(ctx)
	if err != nil {
		return api.Bucket{}, err
	}
	shown, err := b.ToAPIWithStatus(ctx)
	shown.Copies = copies.ToAPI()
	return shown, err
}

// setCopies gives a bucket its own number of copies, or with DELETE the cluster's default.
func setCopies(r *http.Request, b *buckets.Bucket) (any, error) {
	if err := checkAction(r, b, buckets.SetCopies); err != nil {
		return nil, err
	}
	var body api.CopyRange
	if r.Method != http.MethodDelete {
		if err := fault.ReadJSON(r, maxRequestBytes, &body); err != nil {
			return nil, err
		}
		if err := replication.Copies(body).Check(); err != nil { // also refuses an empty body
			return nil, err
		}
	}
	if err := b.SetCopies(r.Context(), replication.Copies(body)); err != nil {
		return nil, err
	}
	return withCopies(r.Context(), b)
}
