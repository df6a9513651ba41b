package rest

import (
	"net/http"

	"github.com/gorilla/mux"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/proxy/buckets"
	"github.com/underlay/underlay/proxy/fault"
)

func (a *handlers) buckets(r *http.Request) (any, error) {
	all, err := a.Buckets.List(r.Context())
	list := make([]wire.Bucket, len(all))
	for i, b := range all {
		list[i] = b.Shown()
	}
	return list, err
}

// bucketParam returns the bucket of a request, if it is one of the caller's.
func (a *handlers) bucketParam(r *http.Request) (*buckets.Bucket, error) {
	return a.Buckets.OwnBucket(r.Context(), mux.Vars(r)["name"])
}

func countBucket(r *http.Request, b *buckets.Bucket) (any, error) {
	may, err := b.Permission(r)
	if err != nil {
		return nil, err
	}
	if err := may(buckets.Act{Action: buckets.ListBucket}); err != nil {
		return nil, err
	}
	objects, bytes, err := b.Count(r.Context())
	shown := b.Shown()
	shown.Objects, shown.Bytes = &objects, &bytes
	return shown, err
}

func snapshotBucket(r *http.Request, b *buckets.Bucket) (any, error) {
	may, err := b.Permission(r)
	if err != nil {
		return nil, err
	}
	root, err := b.Snapshot(r.Context(), may)
	shown := b.Shown()
	shown.Cid = root.String()
	return shown, err
}

func giveBucket(r *http.Request, b *buckets.Bucket) (any, error) {
	var body wire.BucketRequest
	err := fault.ReadJSON(r, nameBytes, &body)
	if err == nil {
		err = b.Give(r.Context(), body.Account)
	}
	return b.Shown(), err
}
