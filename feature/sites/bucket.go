package sites

import (
	"context"
	"fmt"

	"github.com/underlay/underlay/api"
)

// BucketFinder returns the bucket that a name follows, or "".
type BucketFinder func(context.Context, api.Name) (string, error)

// UseBuckets lets checks warn about names that follow a bucket. Call it before the first request.
func (s *Sites) UseBuckets(find BucketFinder) { s.bucketOf = find }

// checkBucket warns if the next change of a bucket would replace a new version of a name.
func (s *Sites) checkBucket(ctx context.Context, n name) ([]api.Warning, error) {
	if s.bucketOf == nil || !n.exists() {
		return nil, nil
	}
	public, err := s.withCopies(ctx, n.Site)
	if err != nil {
		return nil, err
	}
	bucket, err := s.bucketOf(ctx, public)
	if err != nil {
		return nil, fmt.Errorf("look for a bucket that %s follows: %w", n.Label, err)
	}
	if bucket == "" {
		return nil, nil
	}
	text := fmt.Sprintf("%s follows the bucket %s, whose next change replaces this version; upload "+
		"to the bucket, or choose another name", n.Label, bucket)
	return []api.Warning{{Kind: api.WarnFollowsBucket, Breaks: true, Text: text}}, nil
}
