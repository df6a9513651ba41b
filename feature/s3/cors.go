package s3

import (
	"context"
	"encoding/xml"
	"strings"

	"github.com/gofiber/fiber/v3"
	"github.com/versity/versitygw/auth"
	"github.com/versity/versitygw/s3api/middlewares"
	"github.com/versity/versitygw/s3err"

	"github.com/underlay/underlay/feature/s3/buckets"
)

func checkCORS(document []byte) error {
	return schema{
		"":         "CORSRule*",
		"CORSRule": "ID AllowedOrigin* AllowedMethod* AllowedHeader* ExposeHeader* MaxAgeSeconds",
	}.check(document)
}

func (store) PutBucketCors(ctx context.Context, name string, rules []byte) error {
	if err := checkCORS(rules); err != nil {
		return err
	}
	return putDocument(ctx, name, docCORS, string(rules))
}

// GetBucketCors returns the rules that versitygw applies. A bucket without any has the cluster's.
// Faulty ones allow no origin.
func (store) GetBucketCors(ctx context.Context, name string) ([]byte, error) {
	return withBucketDespiteAllowance(ctx, name, func(c *call, b *buckets.Bucket) ([]byte, error) {
		switch own := b.Documents[docCORS]; {
		case own == "" && len(c.o.Origins) > 0:
			return rulesFor(c.o.Origins)
		case own == "" || b.Fault(docCORS) != nil:
			return nil, s3err.GetBucketErr(s3err.ErrNoSuchCORSConfiguration, name)
		default:
			return []byte(own), nil
		}
	})
}

// rulesFor returns CORS rules that allow all requests from some origins. versitygw also exposes
// the ETag and the metadata.
func rulesFor(origins []string) ([]byte, error) {
	rule := auth.CORSRule{AllowedHeaders: []auth.CORSHeader{"*"}, MaxAgeSeconds: new(int32(600)),
		AllowedMethods: []auth.CORSHTTPMethod{"GET", "HEAD", "PUT", "POST", "DELETE"},
		ExposeHeaders: []auth.CORSHeader{"Accept-Ranges", "Content-Disposition", "Content-Encoding",
			"Content-Range", "Location", "x-amz-delete-marker", "x-amz-expiration", "x-amz-request-id",
			"x-amz-version-id"}}
	for _, origin := range origins {
		rule.AllowedOrigins = append(rule.AllowedOrigins, auth.CORSOrigin(origin))
	}
	return xml.Marshal(auth.CORSConfiguration{Rules: []auth.CORSRule{rule}})
}

// allowOrigin adds the CORS headers to a refusal before routing, so that a website can read it.
func (c *call) allowOrigin() {
	name, hosted := c.hostBucket(c.r)
	if !hosted {
		name, _, _ = strings.Cut(strings.TrimPrefix(c.r.URL.Path, "/"), "/")
	}
	bucket := func(fiber.Ctx) (string, error) { return name, nil }
	_ = c.runUnrouted(middlewares.ApplyBucketCORS(store{}, bucket, "")) // the first error wins
}

func (store) DeleteBucketCors(ctx context.Context, name string) error {
	return putDocument(ctx, name, docCORS, "")
}
