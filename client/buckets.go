package client

import (
	"context"

	wire "github.com/underlay/underlay/api"
)

// Buckets returns the buckets of the caller's account, or all for an administrator.
func (c *Client) Buckets(ctx context.Context) ([]wire.Bucket, error) {
	return call[[]wire.Bucket](ctx, c, route("GET /buckets"))
}

// Bucket returns a bucket, and counts its objects.
func (c *Client) Bucket(ctx context.Context, name string) (wire.Bucket, error) {
	return call[wire.Bucket](ctx, c, route("GET /buckets/{}", name))
}

// SnapshotBucket pins the objects of a bucket as a folder. The result has its CID.
func (c *Client) SnapshotBucket(ctx context.Context, name string) (wire.Bucket, error) {
	return call[wire.Bucket](ctx, c, route("POST /buckets/{}/snapshot", name))
}

// GiveBucket transfers a bucket to the account with the given name or ID.
func (c *Client) GiveBucket(ctx context.Context, name, account string) (wire.Bucket, error) {
	return call[wire.Bucket](ctx, c,
		route("POST /buckets/{}/give", name).with(wire.BucketRequest{Account: account}))
}

// SetBucketKind makes a bucket api.Private or api.OnIPFS. The cluster then rewrites its objects in
// the background. The field Changing in the result of Bucket is set until that is done.
func (c *Client) SetBucketKind(ctx context.Context, name, kind string) (wire.Bucket, error) {
	return call[wire.Bucket](ctx, c,
		route("POST /buckets/{}/kind", name).with(wire.KindRequest{Kind: kind}))
}

// SetBucketCopies gives a bucket its own number of copies. With the zero value it follows the
// cluster's default again. Existing objects follow in the background.
func (c *Client) SetBucketCopies(ctx context.Context, name string,
	copies wire.CopyRange) (wire.Bucket, error) {
	if copies == (wire.CopyRange{}) {
		return call[wire.Bucket](ctx, c, route("DELETE /buckets/{}/copies", name))
	}
	return call[wire.Bucket](ctx, c, route("POST /buckets/{}/copies", name).with(copies))
}
