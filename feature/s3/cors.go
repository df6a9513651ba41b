package s3

import (
	"context"
	"encoding/xml"
	"strings"

	"github.com/gofiber/fiber/v3"
	"github.com/versity/versitygw/auth"
	"github.com/versity/versitygw/s3api/controllers"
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

// retryPutCORS stores rules that versitygw refuses only for their number or for the wildcards in
// their headers. It returns nil for other rules.
func (c *call) retryPutCORS() controllers.Controller {
	b, document := c.firstBucket, c.fast.Request.Body()
	parsed, err := auth.ParseCORSOutput(document)
	if err != nil || len(parsed.Rules) == 0 {
		return nil
	}
	for _, rule := range parsed.Rules {
		for _, headers := range [][]auth.CORSHeader{rule.AllowedHeaders, rule.ExposeHeaders} {
			for i, header := range headers {
				headers[i] = auth.CORSHeader(strings.ReplaceAll(string(header), "*", "x"))
			}
		}
		if rule.Validate() != nil {
			return nil
		}
	}
	return c.ifAllowed(auth.PutBucketCorsAction, func(fiber.Ctx) (*controllers.Response, error) {
		return &controllers.Response{}, store{}.PutBucketCors(&c.fast, b.Name, document)
	})
}

// showCORS returns the controller that sends the bucket's own rules.
func (c *call) showCORS() controllers.Controller {
	return replyWith(getDocument(&c.fast, c.firstBucket.Name, docCORS,
		s3err.ErrNoSuchCORSConfiguration))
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
