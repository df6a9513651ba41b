package s3

import (
	"context"
	"net/http"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/feature/s3/buckets"
	"github.com/underlay/underlay/peer/pins/replication"
	"github.com/underlay/underlay/proxy/fault"
)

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
	may, err := b.Permission(r)
	if err != nil {
		return nil, err
	}
	if err := may(buckets.AccessRequest{Action: buckets.SetCopies}); err != nil {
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
