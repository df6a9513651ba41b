package client

import (
	"context"

	"github.com/underlay/underlay/api"
)

// Buckets returns the buckets of the caller's account, or all for an administrator.
func (c *Client) Buckets(ctx context.Context) ([]api.Bucket, error) {
	return call[[]api.Bucket](ctx, c, route("GET /buckets"))
}

// Bucket returns a bucket, and counts its objects.
func (c *Client) Bucket(ctx context.Context, name string) (api.Bucket, error) {
	return call[api.Bucket](ctx, c, route("GET /buckets/{}", name))
}

// SnapshotBucket pins the objects of a bucket as a folder. The result has its CID.
func (c *Client) SnapshotBucket(ctx context.Context, name string) (api.Bucket, error) {
	return call[api.Bucket](ctx, c, route("POST /buckets/{}/snapshot", name))
}

// GiveBucket transfers a bucket to the account with the given name or ID.
func (c *Client) GiveBucket(ctx context.Context, name, account string) (api.Bucket, error) {
	return call[api.Bucket](ctx, c,
		route("POST /buckets/{}/give", name).withBody(api.BucketRequest{Account: account}))
}

// SetBucketKind makes a bucket api.Private or api.OnIPFS. The cluster then rewrites its objects in
// the background. The field Changing in the result of Bucket is set until that is done. Only
// PrivatizeBucket makes a bucket with objects private.
func (c *Client) SetBucketKind(ctx context.Context, name, kind string) (api.Bucket, error) {
	return call[api.Bucket](ctx, c,
		route("POST /buckets/{}/kind", name).withBody(api.KindRequest{Kind: kind}))
}

// PrivatizeBucket makes a bucket private. If it has objects, the caller must be an administrator,
// and the cluster collects garbage when they are rewritten.
func (c *Client) PrivatizeBucket(ctx context.Context, name string) (api.Bucket, error) {
	return call[api.Bucket](ctx, c, route("POST /buckets/{}/kind", name).flag("collect", true).
		withBody(api.KindRequest{Kind: api.Private}))
}

// SetBucketCopies gives a bucket its own number of copies. With the zero value it follows the
// cluster's default again. Existing objects follow in the background.
func (c *Client) SetBucketCopies(ctx context.Context, name string,
	copies api.CopyRange) (api.Bucket, error) {
	if copies == (api.CopyRange{}) {
		return call[api.Bucket](ctx, c, route("DELETE /buckets/{}/copies", name))
	}
	return call[api.Bucket](ctx, c, route("POST /buckets/{}/copies", name).withBody(copies))
}
