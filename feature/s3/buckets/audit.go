package buckets

import (
	"context"
	"fmt"

	"github.com/underlay/underlay/consensus/authz"
)

// auditObject returns the context for one change of an object. The audit log records that change as
// the verb, followed by the object's address.
func (b *Bucket) auditObject(ctx context.Context, verb, key string) context.Context {
	ctx = authz.AsFrequent(ctx)
	authz.Describe(ctx, "%s %s", verb, b.Address(key))
	return ctx
}

// Address returns an object's S3 URL for logs. It omits the object's key if the bucket has ever had
// a private object.
func (b *Bucket) Address(key string) string {
	if b.HadPrivate {
		return "an object in s3://" + b.Name
	}
	return "s3://" + b.Name + "/" + key
}

// describeDeletions describes the deletions of one commit for the audit log. It names only the
// first deleted object.
func (b *Bucket) describeDeletions(ctx context.Context, done []*Deletion) {
	if len(done) == 0 {
		return
	}
	what := b.Address(done[0].Key)
	if done[0].Version != "" {
		what = "version " + done[0].Version + " of " + what
	}
	if len(done) > 1 {
		what += fmt.Sprintf(" and %d more", len(done)-1)
	}
	authz.Describe(ctx, "delete %s", what)
}
