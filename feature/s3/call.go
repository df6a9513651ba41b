package s3

import (
	"context"
	"net/http"

	"github.com/gofiber/fiber/v3"
	"github.com/valyala/fasthttp"
	"github.com/versity/versitygw/auth"
	"github.com/versity/versitygw/backend"
	"github.com/versity/versitygw/s3api/utils"
	"github.com/versity/versitygw/s3err"
	"github.com/versity/versitygw/s3response"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/feature/accounts"
	"github.com/underlay/underlay/feature/s3/buckets"
	"github.com/underlay/underlay/internal/request"
	"github.com/underlay/underlay/proxy/upload"
)

// store implements backend.Backend. Its methods are the operations of S3 with the same names. Each
// finds its request in the context.
type store struct{ backend.BackendUnsupported }

// call is the state of one S3 request.
type call struct {
	*Handler
	ctx      context.Context
	w        http.ResponseWriter
	r        *http.Request
	header   http.Header // of the response; versitygw's headers replace these
	body     body
	share    *upload.Share // nil: the request stores no content
	fast     fasthttp.RequestCtx
	fiberCtx fiber.Ctx // valid while versitygw serves the request

	// These are known before the signature is checked.
	region, claimedKey string
	form               map[string]string // the fields of a form upload

	key         accounts.S3Key  // zero: the request is anonymous
	firstBucket *buckets.Bucket // caches the request's first bucket lookup
	reply       any             // replaces versitygw's document in a successful response
	action      string          // the operation, once versitygw has responded
	routeErr    error           // the error in versitygw's response
	cause       error           // the last error of the cluster, before its translation

	retentions map[versionID]buckets.Lock // the retentions that versitygw has read

	encodingType encoding                  // of a list; adjustQuery takes it out of the URL
	batch        *s3response.DeleteObjects // set if takeBatch has taken it out of the body

	hasMeteredPlace bool // the call counts in Handler.meteredReads
}

type callKey struct{}

func callOf(ctx context.Context) *call { return ctx.Value(callKey{}).(*call) }

func (c *call) query(name string) string { return string(c.fast.QueryArgs().Peek(name)) }

// account returns the signer of the request. versitygw stops a request with a wrong signature
// before it calls store again.
func (c *call) account() auth.Account {
	a, _ := c.fast.UserValue(string(utils.ContextKeyAccount)).(auth.Account)
	return a
}

// asAnonymous returns the context of a request until admit knows its key. An anonymous caller owns
// nothing, and may do only what a bucket's policy or grants allow to everybody.
func asAnonymous(ctx context.Context) context.Context {
	return authz.WithOwner(ctx, authz.Owner{Name: "anonymous", Confined: true, Tenant: true})
}

// admit applies the limits of the request's key, which no policy lifts.
func (c *call) admit(bucket string) (err error) {
	id := c.account().SessionToken
	if id == "" {
		return nil
	}
	if c.key.ID == "" {
		c.key, err = c.o.Accounts.S3Key(c.ctx, id)
		if err != nil {
			return err
		}
		c.ctx = c.auditContext(c.key.Owner.Name, accounts.KindS3+" "+id)
		c.ctx = authz.WithOwner(c.ctx, c.key.Owner)
		request.SetAccount(c.ctx, principal(c.key.Owner.Name))
		if c.firstBucket != nil { // versitygw has looked for its CORS rules
			c.logKeyUnlessPrivate(c.firstBucket)
		}
	}
	switch {
	case c.key.Bucket != "" && bucket != "" && bucket != c.key.Bucket:
		return refusal(http.StatusForbidden, "AccessDenied", "This key is only for the bucket %s.",
			c.key.Bucket)
	case !c.key.Writes && c.r.Method != http.MethodGet && c.r.Method != http.MethodHead:
		return refusal(http.StatusForbidden, "AccessDenied", "This key may only read.")
	case c.key.ObjectsOnly:
		return c.checkObjectsOnly(bucket)
	}
	return nil
}

// bucket returns a bucket that the request's key may use. Only the first call may query the leader.
func (c *call) bucket(name string) (*buckets.Bucket, error) {
	if err := c.admit(name); err != nil {
		return nil, c.translate(err, name)
	}
	b, err := c.lookUp(name)
	if err != nil {
		return nil, err
	}
	if c.isClosed(b) {
		return nil, errPersonal(name)
	}
	b.KeepsObjects = c.key.NoDelete
	return b, nil
}

// lookUp returns a bucket without regard to the request's key.
func (c *call) lookUp(name string) (*buckets.Bucket, error) {
	var b *buckets.Bucket
	var err error
	switch {
	case c.firstBucket != nil && c.firstBucket.Name == name:
		return c.firstBucket, nil
	case c.firstBucket != nil:
		b, err = c.o.Buckets.Bucket(consensus.WithStale(c.ctx), name)
	case c.isSimpleWrite():
		b, err = c.o.Buckets.ForWrite(c.ctx, name)
	default:
		b, err = c.o.Buckets.ForRequest(c.ctx, name)
	}
	if err != nil {
		return nil, c.translate(err, name)
	}
	if c.firstBucket == nil {
		c.firstBucket = b
		c.logKeyUnlessPrivate(b)
	}
	return b, nil
}

// isSimpleWrite reports whether the request stores or deletes the latest version of one key, and
// reads no other record of an object. versitygw checks no object lock for such a request, because
// buckets with locks have versioning.
func (c *call) isSimpleWrite() bool {
	if c.r.Method != http.MethodPut && c.r.Method != http.MethodDelete || c.fiberCtx == nil {
		return false
	}
	return c.operation() == c.r.Method+" object" && !c.fast.QueryArgs().Has("versionId") &&
		c.fiberCtx.Get(copySourceHeader) == ""
}

// withBucket runs an operation on a bucket, and translates its error.
func withBucket[T any](ctx context.Context, name string,
	f func(*call, *buckets.Bucket) (T, error)) (out T, err error) {
	if err := callOf(ctx).admitMetered(); err != nil {
		return out, err
	}
	return withBucketDespiteAllowance(ctx, name, f)
}

// withBucketDespiteAllowance is withBucket for a lookup that a refusal needs too.
func withBucketDespiteAllowance[T any](ctx context.Context, name string,
	f func(*call, *buckets.Bucket) (T, error)) (out T, err error) {
	c := callOf(ctx)
	b, err := c.bucket(name)
	if err != nil {
		return out, err
	}
	out, err = f(c, b)
	return out, c.translate(err, name)
}

// onBucket is withBucket for an operation without a result.
func onBucket(ctx context.Context, name string, f func(*call, *buckets.Bucket) error) error {
	_, err := withBucket(ctx, name,
		func(c *call, b *buckets.Bucket) (any, error) { return nil, f(c, b) })
	return err
}

// checkSupported refuses requests that versitygw would mistake for others, or serve without the
// encryption that they ask for.
func (c *call) checkSupported() s3err.S3Error {
	for _, name := range []string{"X-Amz-Write-Offset-Bytes",
		"X-Amz-Server-Side-Encryption-Customer-Algorithm",
		"X-Amz-Copy-Source-Server-Side-Encryption-Customer-Algorithm"} {
		if c.r.Header.Get(name) != "" {
			return errUnsupported("The header " + name)
		}
	}
	for _, name := range []string{"abac", "append", "metadataConfiguration",
		"metadataTable", "renameObject", "session", "torrent", "metadataInventoryTable",
		"metadataJournalTable"} {
		if c.fast.QueryArgs().Has(name) {
			return errUnsupported("The parameter " + name)
		}
	}
	if c.fast.QueryArgs().Has("encryption") && c.Target(c.r) != "bucket" {
		return errUnsupported("Changing the encryption of an object")
	}
	return c.extensionOfMinIO()
}

// text returns the empty string for nil.
func text(s *string) string { return backend.GetStringFromPtr(s) }

// optional returns nil for the empty string.
func optional(s string) *string { return backend.GetPtrFromString(s) }

// acl returns the enforcedACL of the request's bucket. It is zero until versitygw has checked the
// signature.
func (c *call) acl() auth.ACL {
	acl, _ := c.fast.UserValue(string(utils.ContextKeyParsedAcl)).(auth.ACL)
	return acl
}
