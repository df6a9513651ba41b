package client

import (
	"context"

	wire "github.com/underlay/underlay/api"
)

// S3Keys are the keys of the S3 API, identified by their access key.
const S3Keys Credentials = "/access/s3keys"

// CreateS3Key creates a key of the S3 API.
func (c *Client) CreateS3Key(ctx context.Context, r wire.S3KeyRequest) (wire.S3Key, error) {
	return call[wire.S3Key](ctx, c, route("POST "+string(S3Keys)).with(r))
}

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

// GiveBucket transfers a bucket to the account with a name or ID.
func (c *Client) GiveBucket(ctx context.Context, name, account string) (wire.Bucket, error) {
	return call[wire.Bucket](ctx, c,
		route("POST /buckets/{}/give", name).with(wire.BucketRequest{Account: account}))
}
