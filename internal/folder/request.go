package folder

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/ratelimit"
	"github.com/aws/aws-sdk-go-v2/aws/retry"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/aws/aws-sdk-go-v2/service/s3"

	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/internal/human"
	"github.com/underlay/underlay/internal/syncs"
)

// This file signs and repeats the requests to a bucket.

const (
	// maxAttempts is the number of times that a request is sent before it fails. They take a few
	// seconds, so a wrong endpoint is reported soon.
	maxAttempts = 5
	// throttleTimeout is how long a request is repeated while the bucket asks to slow down.
	throttleTimeout = 5 * time.Minute
	maxBackoff      = 30 * time.Second // a longer Retry-After overrides this
)

// backoff returns the delay after a failed attempt. It doubles with each attempt.
func backoff(attempt int) time.Duration {
	least := syncs.Backoff(50*time.Millisecond, maxBackoff/2, attempt)
	return least + rand.N(least)
}

// newRetryer retries transient failures, except throttling, which [Bucket.do] handles.
func newRetryer() aws.Retryer {
	return retry.NewStandard(func(r *retry.StandardOptions) {
		r.MaxAttempts, r.RateLimiter = maxAttempts, ratelimit.None
		r.Backoff = retry.BackoffDelayerFunc(func(attempt int, _ error) (time.Duration, error) {
			return backoff(attempt), nil
		})
		r.Retryables = append([]retry.IsErrorRetryable{retry.IsErrorRetryableFunc(
			func(err error) aws.Ternary {
				if isThrottled(err) || isFull(err) {
					return aws.FalseTernary
				}
				return aws.UnknownTernary
			})}, r.Retryables...)
	})
}

// do sends a request, and repeats it while the bucket asks to slow down.
func (b *Bucket) do(ctx context.Context, request func(*s3.Client) error) error {
	began := time.Now()
	var why error
	for attempt := 1; ; attempt++ {
		err := b.inRegion(request)
		if err != nil && why != nil && ctx.Err() != nil {
			break
		}
		if !isThrottled(err) {
			return b.explain(err)
		}
		why = fmt.Errorf("bucket %s asks to slow down: %w", *b.name, err)
		asked, _ := httperr.RetryAfter(headerOf(err), time.Now())
		switch waited := time.Since(began); {
		case waited >= throttleTimeout:
			return fmt.Errorf("bucket %s still asks to slow down after %s; try again later: %w",
				*b.name, human.Duration(waited), err)
		case asked > throttleTimeout:
			return fmt.Errorf("bucket %s asks to wait %s; try again then: %w", *b.name,
				human.Duration(asked), err)
		}
		if b.onThrottle != nil {
			b.onThrottle(why)
		}
		if !syncs.Sleep(ctx, max(backoff(attempt), asked+backoff(0))) {
			break
		}
	}
	return fmt.Errorf("%w while %w", ctx.Err(), why)
}

// inRegion sends a request. If the server names another region for the bucket, it is sent there.
func (b *Bucket) inRegion(request func(*s3.Client) error) error {
	client := b.s3.Load()
	err := request(client)
	region := headerOf(err).Get("X-Amz-Bucket-Region")
	if region == "" || region == client.Options().Region {
		return err
	}
	o := client.Options()
	o.Region = region
	client = s3.New(o)
	b.s3.Store(client)
	return request(client)
}

// plainSigner signs only the headers that S3 requires. Front ends may rewrite the others, as that
// of Google does with Accept-Encoding. It also drops the SDK's parameter x-id, which is no part of
// the protocol, and which some servers refuse.
type plainSigner struct{ s3.HTTPSignerV4 }

func newSigner() plainSigner {
	return plainSigner{v4.NewSigner(func(o *v4.SignerOptions) { o.DisableURIPathEscaping = true })}
}

func (s plainSigner) SignHTTP(ctx context.Context, keys aws.Credentials, r *http.Request,
	payloadHash, service, region string, at time.Time, options ...func(*v4.SignerOptions)) error {
	query := r.URL.Query()
	query.Del("x-id")
	r.URL.RawQuery = query.Encode()
	unsigned, length := make(http.Header), r.ContentLength
	for name, values := range r.Header {
		if !strings.HasPrefix(name, "X-Amz-") && name != "Content-Md5" && name != "Content-Type" {
			unsigned[name] = values
			delete(r.Header, name)
		}
	}
	delete(unsigned, "Authorization")
	r.ContentLength = 0
	err := s.HTTPSignerV4.SignHTTP(ctx, keys, r, payloadHash, service, region, at, options...)
	r.ContentLength = length
	maps.Copy(r.Header, unsigned)
	return err
}
