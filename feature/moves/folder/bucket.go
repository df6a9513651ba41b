package folder

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/ratelimit"
	"github.com/aws/aws-sdk-go-v2/aws/retry"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	cloud "github.com/underlay/underlay/internal/aws"

	"github.com/underlay/underlay/internal/webget"
)

// attempts is the number of times that a request is sent before it fails.
const attempts = 5

// Bucket is a folder in an S3 bucket.
type Bucket struct {
	s3     atomic.Pointer[s3.Client] // for the bucket's region
	name   *string
	prefix string      // empty, or ends with a slash
	own    bool        // the requests have the peer's own credentials
	md5    atomic.Bool // the server has refused a CRC32
}

// openBucket returns the folder s3://BUCKET/PREFIX.
func openBucket(ctx context.Context, place string, with Options) (*Bucket, error) {
	access := with.S3
	o := s3.Options{Region: cmp.Or(access.Region, "us-east-1")}
	own := access.Endpoint == "" && access.Key == ""
	if own {
		account, err := cloud.OpenIn(ctx, access.Region)
		if err != nil {
			return nil, fmt.Errorf("no key was given for %s, and the peer has none: %w", place, err)
		}
		o = account.S3()
	}
	if access.Endpoint != "" {
		o.BaseEndpoint, o.UsePathStyle = &access.Endpoint, true
	}
	if access.Key != "" {
		o.Credentials = credentials.NewStaticCredentialsProvider(access.Key, access.Secret,
			access.Session)
	}
	o.HTTPClient = cmp.Or(with.Client, webget.NewPatientClient(nil, webget.DefaultPatience))
	o.Retryer = retry.NewStandard(func(r *retry.StandardOptions) {
		r.MaxAttempts, r.RateLimiter = attempts, ratelimit.None
		r.Backoff = retry.BackoffDelayerFunc(func(attempt int, _ error) (time.Duration, error) {
			return pause(attempt), nil
		})
	})
	withSlash := strings.TrimSuffix(strings.TrimPrefix(place, "s3://"), "/") + "/"
	name, prefix, _ := strings.Cut(withSlash, "/")
	b := &Bucket{name: &name, prefix: prefix, own: own}
	b.s3.Store(s3.New(o))
	return b, nil
}

// pause returns the delay after a failed attempt. It doubles with each attempt.
func pause(attempt int) time.Duration {
	least := 50 * time.Millisecond << attempt
	return least + rand.N(least)
}

// Key returns the key of a file's object.
func (b *Bucket) Key(name string) string { return b.prefix + name }

func (b *Bucket) key(name string) *string { return aws.String(b.Key(name)) }

// do sends a request. If the server names another region for the bucket, do repeats it there.
func (b *Bucket) do(request func(*s3.Client) error) error {
	client := b.s3.Load()
	err := request(client)
	if refusal, ok := errors.AsType[*awshttp.ResponseError](err); ok && statusOf(err) != 0 {
		o := client.Options()
		if region := refusal.Response.Header.Get("X-Amz-Bucket-Region"); region != "" &&
			region != o.Region {
			o.Region = region
			client = s3.New(o)
			b.s3.Store(client)
			err = request(client)
		}
	}
	switch codeOf(err) {
	case "NoSuchKey", "NoSuchBucket", "NotFound":
		return absent{err}
	case "PermanentRedirect", "AuthorizationHeaderMalformed", "IllegalLocationConstraintException":
		return fmt.Errorf("bucket %s is not in the region %s; set its region and endpoint: %w",
			*b.name, client.Options().Region, err)
	case "AccessDenied", "Forbidden": // the response to HEAD has no body with a code
		if b.own {
			return fmt.Errorf("%w; allow this to the peer's AWS role, which the stack does with "+
				"AdoptFrom, ExportTo and BackupTo", err)
		}
	}
	return err
}

// statusOf returns the HTTP status of a refusal, or 0.
func statusOf(err error) int {
	if refusal, ok := errors.AsType[*awshttp.ResponseError](err); ok && refusal.Response != nil &&
		refusal.Response.Response != nil {
		return refusal.HTTPStatusCode()
	}
	return 0
}

// codeOf returns S3's code for an error, or "".
func codeOf(err error) string {
	var coded interface{ ErrorCode() string }
	if errors.As(err, &coded) {
		return coded.ErrorCode()
	}
	return ""
}

// absent is the error for a missing object or bucket.
type absent struct{ error }

func (a absent) Unwrap() []error { return []error{a.error, fs.ErrNotExist} }

// List implements [Folder].
func (b *Bucket) List(ctx context.Context, dir string) (map[string]File, error) {
	if dir != "" {
		dir = strings.TrimSuffix(dir, "/") + "/"
	}
	sizes := make(map[string]File)
	err := b.do(func(client *s3.Client) error {
		pages := s3.NewListObjectsV2Paginator(client,
			&s3.ListObjectsV2Input{Bucket: b.name, Prefix: b.key(dir)})
		for pages.HasMorePages() {
			page, err := pages.NextPage(ctx)
			if err != nil {
				return err
			}
			for _, object := range page.Contents {
				if key := aws.ToString(object.Key); !strings.HasSuffix(key, "/") {
					sizes[strings.TrimPrefix(key, b.prefix)] = File{Size: aws.ToInt64(object.Size)}
				}
			}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return sizes, nil
}

// Metadata returns the user-defined metadata of an object.
func (b *Bucket) Metadata(ctx context.Context, name string) (map[string]string, error) {
	var metadata map[string]string
	err := b.do(func(client *s3.Client) error {
		object, err := client.HeadObject(ctx, &s3.HeadObjectInput{Bucket: b.name, Key: b.key(name)})
		if err == nil {
			metadata = object.Metadata
		}
		return err
	})
	return metadata, err
}

// Remove implements [Folder]. A bucket with versions keeps the object as an earlier version.
func (b *Bucket) Remove(ctx context.Context, name string) error {
	err := b.do(func(client *s3.Client) error {
		_, err := client.DeleteObject(ctx, &s3.DeleteObjectInput{Bucket: b.name, Key: b.key(name)})
		return err
	})
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
