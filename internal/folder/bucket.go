package folder

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	cloud "github.com/underlay/underlay/internal/aws"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/webget"
	"github.com/underlay/underlay/internal/weburl"
)

// Bucket is a folder in an S3 bucket.
type Bucket struct {
	s3             atomic.Pointer[s3.Client] // the client for the bucket's region
	name           *string
	prefix         string // empty, or ends with a slash
	ownCredentials bool   // the requests have the peer's own credentials
	atAWS          bool   // no endpoint was set
	onThrottle     func(why error)
}

// CheckAccess fails if the bucket of a place cannot be reached in the requested way.
func CheckAccess(place string, access api.S3Access) error {
	if !access.BucketInHost {
		return nil
	}
	bucket, _, _ := strings.Cut(strings.TrimPrefix(place, "s3://"), "/")
	if err := weburl.URL(access.Endpoint).CheckBucketInHost(bucket); err != nil {
		return fmt.Errorf("s3.bucket_in_host: %w", err)
	}
	return nil
}

// openBucket returns the folder s3://BUCKET/PREFIX.
func openBucket(ctx context.Context, place string, with Options) (*Bucket, error) {
	access := with.S3
	if err := CheckAccess(place, access); err != nil {
		return nil, err
	}
	o := s3.Options{Region: cmp.Or(access.Region, "us-east-1")}
	own := access.Endpoint == "" && access.Key == ""
	if own {
		account, err := cloud.OpenIn(ctx, access.Region)
		if err == nil {
			o, err = account.S3(ctx)
		}
		if err != nil {
			return nil, fmt.Errorf("no key was given for %s, and the peer has none: %w", place, err)
		}
	}
	if access.Endpoint != "" {
		o.BaseEndpoint, o.UsePathStyle = &access.Endpoint, !access.BucketInHost
	}
	if access.Key != "" {
		o.Credentials = credentials.NewStaticCredentialsProvider(access.Key, access.Secret,
			access.Session)
	}
	b := newBucket(place, o, with)
	b.ownCredentials = own
	return b, nil
}

// newBucket returns a folder at the endpoint, in the region and with the credentials of o.
func newBucket(place string, o s3.Options, with Options) *Bucket {
	o.HTTPClient = keepingMethods(
		cmp.Or(with.Client, webget.NewClientWithTimeout(nil, webget.DefaultIdleTimeout)))
	o.Retryer, o.HTTPSignerV4 = newRetryer(), newSigner()
	withSlash := strings.TrimSuffix(strings.TrimPrefix(place, "s3://"), "/") + "/"
	name, prefix, _ := strings.Cut(withSlash, "/")
	b := &Bucket{name: &name, prefix: prefix, atAWS: o.BaseEndpoint == nil,
		onThrottle: with.OnThrottle}
	b.s3.Store(s3.New(o))
	return b
}

// Key returns the key of a file's object.
func (b *Bucket) Key(name string) string { return b.prefix + name }

func (b *Bucket) key(name string) *string { return aws.String(b.Key(name)) }

// List implements [Folder].
func (b *Bucket) List(ctx context.Context, dir string) (map[string]File, error) {
	if dir != "" {
		dir = strings.TrimSuffix(dir, "/") + "/"
	}
	files := make(map[string]File)
	in := &s3.ListObjectsV2Input{Bucket: b.name, Prefix: b.key(dir)}
	for {
		page, err := b.listPage(ctx, in)
		if err != nil {
			return nil, err
		}
		for _, object := range page.Contents {
			if key := aws.ToString(object.Key); !strings.HasSuffix(key, "/") {
				files[strings.TrimPrefix(key, b.prefix)] = File{Size: aws.ToInt64(object.Size),
					Archived: isArchived(object.StorageClass)}
			}
		}
		if !aws.ToBool(page.IsTruncated) {
			return files, nil
		}
		next := aws.ToString(page.NextContinuationToken)
		if next == "" || next == aws.ToString(in.ContinuationToken) {
			return nil, fmt.Errorf("bucket %s does not continue its listing; its server must support "+
				"ListObjectsV2", *b.name)
		}
		in.ContinuationToken = &next
	}
}

// isArchived reports whether a storage class needs a restore request before reads. GLACIER_IR and
// Google's ARCHIVE are readable. Listings do not show the archive tiers of INTELLIGENT_TIERING.
func isArchived(class types.ObjectStorageClass) bool {
	return class == types.ObjectStorageClassGlacier || class == types.ObjectStorageClassDeepArchive
}

// Stat implements [Direct].
func (b *Bucket) Stat(ctx context.Context, name string) (File, error) {
	object, err := b.head(ctx, name)
	if err != nil {
		return File{}, err
	}
	return File{Size: aws.ToInt64(object.ContentLength),
		Archived: isArchived(types.ObjectStorageClass(object.StorageClass))}, nil
}

// Metadata returns the user-defined metadata of an object.
func (b *Bucket) Metadata(ctx context.Context, name string) (map[string]string, error) {
	object, err := b.head(ctx, name)
	if err != nil {
		return nil, err
	}
	return object.Metadata, nil
}

func (b *Bucket) head(ctx context.Context, name string) (object *s3.HeadObjectOutput, err error) {
	err = b.do(ctx, func(client *s3.Client) (err error) {
		object, err = client.HeadObject(ctx, &s3.HeadObjectInput{Bucket: b.name, Key: b.key(name)})
		return err
	})
	if err != nil {
		return nil, b.confirmMissing(ctx, name, err)
	}
	if response := rawResponse(object.ResultMetadata); !describesObject(response) {
		size, err := b.sizeOf(ctx, name, response)
		object.ContentLength = &size
		return object, err
	}
	return object, nil
}

// Remove implements [Folder]. A bucket with versions keeps the object as an earlier version.
func (b *Bucket) Remove(ctx context.Context, name string) error {
	var out *s3.DeleteObjectOutput
	err := b.do(ctx, func(client *s3.Client) (err error) {
		out, err = client.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: b.name, Key: b.key(name)})
		return err
	})
	switch {
	case codeOf(err) == "NoSuchKey",
		err == nil && rawResponse(out.ResultMetadata).StatusCode == http.StatusNoContent:
		return nil
	case err == nil, statusOf(err) == http.StatusNotFound:
		return b.confirm(ctx, name, absent)
	}
	return err
}
