package folder

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	awsmiddleware "github.com/aws/aws-sdk-go-v2/aws/middleware"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/smithy-go/middleware"
	smithyhttp "github.com/aws/smithy-go/transport/http"
)

// A proxy or a web server may answer in the place of a bucket, and the SDK takes any status 2xx for
// success. A response that lacks the marks of S3 therefore counts only if a listing confirms it.
// No web page passes for a listing, and the usual responses of providers need none.

// oddAnswer returns the error for a response that cannot have come from the bucket.
func (b *Bucket) oddAnswer(what string) error {
	return fmt.Errorf("the server does not answer as bucket %s would: %s; check the endpoint, and "+
		"any proxy before it", *b.name, what)
}

// keepingMethods returns a client that follows no redirect that turns a write into a GET.
func keepingMethods(client *http.Client) *http.Client {
	const maxRedirects = 10
	strict := *client
	strict.CheckRedirect = func(next *http.Request, via []*http.Request) error {
		if next.Method != via[0].Method || len(via) >= maxRedirects {
			return http.ErrUseLastResponse
		}
		return nil
	}
	return &strict
}

// rawResponse returns the HTTP response of a successful operation, or an empty one.
func rawResponse(result middleware.Metadata) *http.Response {
	if raw, ok := awsmiddleware.GetRawResponse(result).(*smithyhttp.Response); ok {
		return raw.Response
	}
	return &http.Response{}
}

// describesObject reports whether a response to GET or HEAD has the marks of a whole object.
func describesObject(r *http.Response) bool {
	return r.Header.Get("ETag") != "" && r.ContentLength >= 0 && !isWebPage(r)
}

func isWebPage(r *http.Response) bool {
	return strings.HasPrefix(r.Header.Get("Content-Type"), "text/html")
}

// acknowledgesUpload reports whether a response to PUT has the marks of S3. Google calls the empty
// body HTML, and a front end may send it in chunks.
func acknowledgesUpload(r *http.Response) bool {
	empty := r.ContentLength == 0 || r.ContentLength < 0 && !isWebPage(r)
	return empty && r.Header.Get("ETag") != ""
}

// listPage returns one page of a listing.
func (b *Bucket) listPage(ctx context.Context,
	in *s3.ListObjectsV2Input) (page *s3.ListObjectsV2Output, err error) {
	err = b.do(ctx, func(client *s3.Client) (err error) {
		page, err = client.ListObjectsV2(ctx, in)
		return err
	})
	if err != nil {
		return nil, err
	}
	if page.IsTruncated == nil && page.KeyCount == nil {
		return nil, b.oddAnswer("its response is no listing")
	}
	for _, object := range page.Contents {
		if !strings.HasPrefix(aws.ToString(object.Key), *in.Prefix) {
			return nil, b.oddAnswer("it lists another prefix")
		}
	}
	return page, nil
}

// listedSize returns the size of an object in a listing, or absent. It asks for a whole page,
// because not every server sorts its keys.
func (b *Bucket) listedSize(ctx context.Context, name string) (int64, error) {
	page, err := b.listPage(ctx, &s3.ListObjectsV2Input{Bucket: b.name, Prefix: b.key(name)})
	if err != nil {
		return 0, err
	}
	for _, object := range page.Contents {
		if aws.ToString(object.Key) == b.Key(name) {
			return aws.ToInt64(object.Size), nil
		}
	}
	return absent, nil
}

// absent is the size of a missing object. It differs from the -1 of an unknown length.
const absent = -2

// confirm returns nil if a listing shows an object with the size that a response has implied.
func (b *Bucket) confirm(ctx context.Context, name string, size int64) error {
	listed, err := b.listedSize(ctx, name)
	if err == nil && listed != size {
		return b.oddAnswer("its listing contradicts its response for " + name)
	}
	return err
}

// sizeOf returns the size of the whole object that a response to GET or HEAD describes.
func (b *Bucket) sizeOf(ctx context.Context, name string, r *http.Response) (int64, error) {
	if r.ContentLength >= 0 || r.Header.Get("ETag") == "" || isWebPage(r) {
		return r.ContentLength, b.confirm(ctx, name, r.ContentLength)
	}
	size, err := b.listedSize(ctx, name) // a front end has dropped the length
	if size == absent {
		return 0, b.oddAnswer("its listing lacks " + name)
	}
	return size, err
}

// confirmMissing turns a status 404 without a code of S3 into [fs.ErrNotExist], if a listing
// agrees. It returns other errors as they are.
func (b *Bucket) confirmMissing(ctx context.Context, name string, err error) error {
	if statusOf(err) != http.StatusNotFound || errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if err := b.confirm(ctx, name, absent); err != nil {
		return err
	}
	return fmt.Errorf("bucket %s has no object %s: %w", *b.name, b.Key(name), fs.ErrNotExist)
}
