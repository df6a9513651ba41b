package aws

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"

	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
)

// unsigned replaces a body's hash in a signature. Only TLS then protects the body.
const unsigned = "UNSIGNED-PAYLOAD"

// Put stores a file of up to 5 GB as an object s3://BUCKET/KEY. It needs s3:PutObject. It returns
// when the object is stored or ctx ends.
func (c *Cloud) Put(ctx context.Context, file, object string) error {
	bucket, key, ok := strings.Cut(strings.TrimPrefix(object, "s3://"), "/")
	if !ok || bucket == "" || key == "" || !strings.HasPrefix(object, "s3://") {
		return fmt.Errorf("%s is not of the form s3://BUCKET/KEY", object)
	}
	url, err := c.objectURL(ctx, bucket, key)
	if err == nil {
		err = withRetries(ctx, func() error { return c.put(ctx, file, url) })
	}
	if err != nil {
		return fmt.Errorf("store %s as %s: %w", file, object, err)
	}
	return nil
}

func (c *Cloud) put(ctx context.Context, file, url string) error {
	body, err := os.Open(file)
	if err != nil {
		return err
	}
	defer body.Close()
	info, err := body.Stat()
	if err != nil {
		return err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodPut, url, body)
	if err != nil {
		return err
	}
	req.ContentLength = info.Size()
	if err := c.sign(ctx, req); err != nil {
		return err
	}
	res, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	if res.StatusCode == http.StatusOK {
		return nil
	}
	why, err := io.ReadAll(io.LimitReader(res.Body, 1<<10))
	return errors.Join(faultOfXML(res.StatusCode, why), err)
}

// objectURL returns the URL of an object in S3. The bucket is part of the host name if it is a
// single DNS label, because S3's certificates cover no more. Otherwise, and at a configured
// endpoint, it is part of the path.
func (c *Cloud) objectURL(ctx context.Context, bucket, key string) (string, error) {
	endpoint, err := c.endpoint(ctx, "s3")
	if c.at != "" || strings.ContainsAny(bucket, "._") || bucket != strings.ToLower(bucket) {
		key = bucket + "/" + key
	} else {
		endpoint = strings.Replace(endpoint, "://", "://"+bucket+".", 1)
	}
	return strings.TrimSuffix(endpoint, "/") + (&url.URL{Path: "/" + key}).EscapedPath(), err
}

// sign signs a request to S3.
func (c *Cloud) sign(ctx context.Context, req *http.Request) error {
	credentials, err := c.credentials.Retrieve(ctx)
	if err != nil {
		return fmt.Errorf("find credentials for AWS: %w", err)
	}
	req.Header.Set("X-Amz-Content-Sha256", unsigned)
	signer := v4.NewSigner(func(o *v4.SignerOptions) { o.DisableURIPathEscaping = true })
	if err := signer.SignHTTP(ctx, credentials, req, unsigned, "s3", c.region,
		time.Now()); err != nil {
		return fmt.Errorf("sign the request: %w", err)
	}
	return nil
}
