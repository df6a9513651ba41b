package client

import (
	"context"
	"net/http"
	"net/url"

	wire "github.com/underlay/underlay/api"
)

// S3Keys are the keys of the S3 API, identified by their access key.
const S3Keys Credentials = "/access/s3keys"

// CreateS3Key creates a key of the S3 API.
func (c *Client) CreateS3Key(ctx context.Context, r wire.S3KeyRequest) (wire.S3Key, error) {
	var made wire.S3Key
	return made, c.callWith(ctx, http.MethodPost, string(S3Keys), r, &made)
}

// Buckets returns the buckets of the caller's account, or all for an administrator.
func (c *Client) Buckets(ctx context.Context) ([]wire.Bucket, error) {
	var all []wire.Bucket
	return all, c.call(ctx, http.MethodGet, "/buckets", nil, &all)
}

// Bucket returns a bucket, and counts its objects.
func (c *Client) Bucket(ctx context.Context, name string) (wire.Bucket, error) {
	var b wire.Bucket
	return b, c.call(ctx, http.MethodGet, "/buckets/"+url.PathEscape(name), nil, &b)
}

// SnapshotBucket pins the objects of a bucket as a folder. The result has its CID.
func (c *Client) SnapshotBucket(ctx context.Context, name string) (wire.Bucket, error) {
	var b wire.Bucket
	return b, c.call(ctx, http.MethodPost, "/buckets/"+url.PathEscape(name)+"/snapshot", nil, &b)
}

// GiveBucket hands a bucket over to the account with a name or ID.
func (c *Client) GiveBucket(ctx context.Context, name, account string) (wire.Bucket, error) {
	var b wire.Bucket
	return b, c.callWith(ctx, http.MethodPost, "/buckets/"+url.PathEscape(name)+"/give",
		wire.BucketRequest{Account: account}, &b)
}
