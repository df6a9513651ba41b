package s3

import (
	"context"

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

// GetBucketCors returns the rules that the library applies. Faulty ones allow no origin.
func (store) GetBucketCors(ctx context.Context, name string) ([]byte, error) {
	return withBucket(ctx, name, func(_ *call, b *buckets.Bucket) ([]byte, error) {
		if b.Documents[docCORS] == "" || b.Fault(docCORS) != nil {
			return nil, s3err.GetBucketErr(s3err.ErrNoSuchCORSConfiguration, name)
		}
		return []byte(b.Documents[docCORS]), nil
	})
}

func (store) DeleteBucketCors(ctx context.Context, name string) error {
	return putDocument(ctx, name, docCORS, "")
}
