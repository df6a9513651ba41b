package moves

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/ipfs/go-cid"

	cloud "github.com/underlay/underlay/internal/aws"
)

// bucket is a folder in an S3 bucket.
type bucket struct {
	s3     *s3.Client
	name   *string
	prefix string // empty, or ends with a slash
}

// openBucket returns the folder s3://BUCKET/PREFIX.
func (r *run) openBucket(ctx context.Context, place string) (folder, error) {
	access := r.request.S3
	o := s3.Options{HTTPClient: r.web, Region: cmp.Or(access.Region, "us-east-1")}
	if access.Endpoint != "" {
		o.BaseEndpoint = &access.Endpoint
		o.UsePathStyle = true
	}
	if access.Key != "" {
		o.Credentials = credentials.NewStaticCredentialsProvider(access.Key, access.Secret,
			access.Session)
	} else if access.Endpoint == "" { // the peer's own credentials go only to AWS
		own, err := cloud.Open(ctx)
		if err != nil {
			return nil, fmt.Errorf("no key was given for %s, and the peer has none: %w", place, err)
		}
		o.Credentials, o.Region = own.Account()
		o.Region = cmp.Or(access.Region, o.Region)
	}
	withSlash := strings.TrimSuffix(strings.TrimPrefix(place, "s3://"), "/") + "/"
	name, prefix, _ := strings.Cut(withSlash, "/")
	return &bucket{s3: s3.New(o), name: &name, prefix: prefix}, nil
}

func (b *bucket) key(name string) *string { return aws.String(b.prefix + name) }

func (b *bucket) list(ctx context.Context) (map[string]int64, error) {
	sizes := make(map[string]int64)
	pages := s3.NewListObjectsV2Paginator(b.s3,
		&s3.ListObjectsV2Input{Bucket: b.name, Prefix: &b.prefix})
	for pages.HasMorePages() {
		page, err := pages.NextPage(ctx)
		if err != nil {
			return nil, err
		}
		for _, object := range page.Contents {
			if key := aws.ToString(object.Key); !strings.HasSuffix(key, "/") {
				sizes[strings.TrimPrefix(key, b.prefix)] = aws.ToInt64(object.Size)
			}
		}
	}
	return sizes, nil
}

func (b *bucket) open(ctx context.Context, name string) (io.ReadCloser, error) {
	object, err := b.s3.GetObject(ctx, &s3.GetObjectInput{Bucket: b.name, Key: b.key(name)})
	if err != nil {
		return nil, err
	}
	return object.Body, nil
}

// describe returns the CID in the metadata of an object, and the other metadata.
func (b *bucket) describe(ctx context.Context, name string) (cid.Cid, map[string]string, error) {
	object, err := b.s3.HeadObject(ctx, &s3.HeadObjectInput{Bucket: b.name, Key: b.key(name)})
	if err != nil {
		return cid.Undef, nil, err
	}
	c, err := cid.Decode(object.Metadata["cid"])
	if err != nil {
		return c, nil, errors.New("the object has no CID in x-amz-meta-cid")
	}
	delete(object.Metadata, "cid")
	return c, object.Metadata, nil
}

func (b *bucket) create(ctx context.Context, name string, write func(io.Writer) error) error {
	u := &upload{bucket: b, ctx: ctx, object: b.key(name)}
	err := write(u)
	if err == nil {
		err = u.finish()
	}
	if err != nil && u.id != nil {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), connectLimit)
		defer cancel()
		_, _ = b.s3.AbortMultipartUpload(ctx, // the first error matters more
			&s3.AbortMultipartUploadInput{Bucket: b.name, Key: u.object, UploadId: u.id})
	}
	return err
}

// partBytes is the size of the first parts. It doubles every 1,000 parts, because S3 allows 10,000.
const partBytes = 8 << 20

// upload writes an object of unknown size. The SDK's uploader needs the size to choose its parts.
type upload struct {
	*bucket
	ctx        context.Context
	object, id *string
	parts      []types.CompletedPart
	rest       []byte
}

func (u *upload) Write(p []byte) (int, error) {
	if len(u.rest) >= partBytes<<(len(u.parts)/1000) {
		if err := u.sendPart(); err != nil {
			return 0, err
		}
	}
	u.rest = append(u.rest, p...)
	return len(p), nil
}

func (u *upload) sendPart() error {
	if u.id == nil {
		made, err := u.s3.CreateMultipartUpload(u.ctx,
			&s3.CreateMultipartUploadInput{Bucket: u.name, Key: u.object})
		if err != nil {
			return err
		}
		u.id = made.UploadId
	}
	number := aws.Int32(int32(len(u.parts) + 1))
	sent, err := u.s3.UploadPart(u.ctx, &s3.UploadPartInput{Bucket: u.name, Key: u.object,
		UploadId: u.id, PartNumber: number, Body: bytes.NewReader(u.rest)})
	if err != nil {
		return err
	}
	u.parts = append(u.parts, types.CompletedPart{ETag: sent.ETag, PartNumber: number})
	u.rest = nil
	return nil
}

func (u *upload) finish() error {
	if u.id == nil {
		_, err := u.s3.PutObject(u.ctx,
			&s3.PutObjectInput{Bucket: u.name, Key: u.object, Body: bytes.NewReader(u.rest)})
		return err
	}
	if err := u.sendPart(); err != nil {
		return err
	}
	_, err := u.s3.CompleteMultipartUpload(u.ctx, &s3.CompleteMultipartUploadInput{Bucket: u.name,
		Key: u.object, UploadId: u.id, MultipartUpload: &types.CompletedMultipartUpload{Parts: u.parts}})
	return err
}
