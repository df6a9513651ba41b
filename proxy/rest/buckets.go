package rest

import (
	"net/http"

	"github.com/gorilla/mux"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/proxy/buckets"
	"github.com/underlay/underlay/proxy/fault"
)

func (a *handlers) buckets(w http.ResponseWriter, r *http.Request) error {
	all, err := a.Buckets.List(r.Context())
	list := make([]wire.Bucket, len(all))
	for i, b := range all {
		list[i] = b.Shown()
	}
	return reply(w, list, err)
}

// onBucket returns the handler of a route for one of the caller's buckets.
func (a *handlers) onBucket(f func(http.ResponseWriter, *http.Request,
	*buckets.Bucket) error) handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		b, err := a.Buckets.Mine(r.Context(), mux.Vars(r)["name"])
		if err != nil {
			return err
		}
		return f(w, r, b)
	}
}

func countBucket(w http.ResponseWriter, r *http.Request, b *buckets.Bucket) error {
	objects, bytes, err := b.Count(r.Context())
	shown := b.Shown()
	shown.Objects, shown.Bytes = &objects, &bytes
	return reply(w, shown, err)
}

func snapshotBucket(w http.ResponseWriter, r *http.Request, b *buckets.Bucket) error {
	root, err := b.Snapshot(r.Context())
	shown := b.Shown()
	shown.Cid = root.String()
	return reply(w, shown, err)
}

func giveBucket(w http.ResponseWriter, r *http.Request, b *buckets.Bucket) error {
	var body wire.BucketRequest
	err := fault.ReadJSON(w, r, nameBytes, &body)
	if err == nil {
		err = b.Give(r.Context(), body.Account)
	}
	return reply(w, b.Shown(), err)
}
