package s3

import (
	"context"
	"net/http"
	"path"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/versity/versitygw/backend"
	"github.com/versity/versitygw/s3api/utils"
	"github.com/versity/versitygw/s3err"

	"github.com/underlay/underlay/feature/s3/buckets"
)

// versitygw refuses some requests that the peer supports. This file changes versitygw's copy of
// such a request, after its signature is checked. The store reads the original values from call.r.

const (
	copySourceHeader = "X-Amz-Copy-Source"
	// lockNames are the headers, and the fields of a form, that lock a new object.
	lockNames = "x-amz-object-lock-mode x-amz-object-lock-retain-until-date " +
		"x-amz-object-lock-legal-hold"
	dateConditions = "If-Modified-Since If-Unmodified-Since X-Amz-Copy-Source-If-Modified-Since " +
		"X-Amz-Copy-Source-If-Unmodified-Since X-Amz-If-Match-Last-Modified-Time"
)

// routedStore is store with the steps that only versitygw's router needs.
type routedStore struct{ store }

// StoresDotSegmentKeys allows keys such as a/../b. isKeyInBucket limits them.
func (routedStore) StoresDotSegmentKeys() bool { return true }

// GetBucketAcl is versitygw's last step between the signature and the operation, so it adjusts the
// request. versitygw calls it again before it authorizes the source of a copy.
func (s routedStore) GetBucketAcl(ctx context.Context, in *s3.GetBucketAclInput) ([]byte, error) {
	return withBucket(ctx, *in.Bucket, func(c *call, b *buckets.Bucket) ([]byte, error) {
		switch {
		case c.isRouted():
			c.offerSourceVersion()
		case c.isSigned() || c.isAnonymous():
			if err := c.adjust(b); err != nil {
				return nil, err
			}
		}
		return c.enforcedACL(b)
	})
}

// isSigned reports whether versitygw has accepted the request's signature.
func (c *call) isSigned() bool { return utils.ContextKeySignature.IsSet(c.fiberCtx) }

// isRouted reports whether the request has reached versitygw's controller of its operation.
func (c *call) isRouted() bool { return c.acl().Owner != "" }

// objectKey returns the key in the request's path. It is empty for a request to a bucket.
func (c *call) objectKey() string {
	_, key, _ := strings.Cut(strings.TrimPrefix(c.fiberCtx.Path(), "/"), "/")
	return key
}

// isKeyInBucket reports whether a key, read as a path, is below the root of its bucket.
func isKeyInBucket(key string) bool {
	if !strings.HasPrefix(key, ".") && !strings.Contains(key, "/.") {
		return true // versitygw refuses a key of only slashes
	}
	cleaned := path.Clean("./" + key)
	return cleaned != "." && cleaned != ".." && !strings.HasPrefix(cleaned, "../")
}

func (c *call) adjust(b *buckets.Bucket) error {
	if !isKeyInBucket(c.objectKey()) || !isKeyInBucket(c.form["key"]) {
		return s3err.GetAPIError(s3err.ErrBadRequest)
	}
	c.adjustQuery()
	c.adjustHeaders(b)
	if c.formFields() != nil {
		return c.adjustForm(b)
	}
	c.adjustDocument()
	return c.adjustCopySource()
}

// adjustDocument changes an XML body that versitygw has read and compared with its hashes.
func (c *call) adjustDocument() {
	request, has := &c.fast.Request, c.fast.QueryArgs().Has
	switch {
	case request.IsBodyStream(): // the body is content, or is not used
	case c.r.Method == http.MethodPost && has("delete") && c.objectKey() == "":
		c.takeBatch()
	case c.r.Method == http.MethodPut && has("tagging"):
		request.SetBodyRaw(withTagValues(request.Body()))
	case c.r.Method == http.MethodPut && has("object-lock"):
		request.SetBodyRaw(withoutEmptyRule(request.Body()))
	}
}

func (c *call) adjustQuery() {
	query := c.fast.QueryArgs()
	if c.query("versionId") == "" { // an empty one means the latest version
		query.Del("versionId")
	}
	if !query.Has("uploads") { // versitygw would encode the keys a second time
		c.encodingType = encoding(c.query("encoding-type"))
		query.Del("encoding-type")
	}
	if c.query("list-type") != "2" { // the first version of the API ignores these
		query.Del("continuation-token")
		query.Del("start-after")
	}
}

func (c *call) adjustHeaders(b *buckets.Bucket) {
	header := &c.fast.Request.Header
	for name := range c.r.Header {
		if strings.HasPrefix(name, encryptionHeader) { // versitygw refuses AES256
			header.Del(name)
		}
	}
	for name := range strings.FieldsSeq(dateConditions) {
		if value := c.r.Header.Get(name); value != "" {
			if at, err := time.Parse(time.RFC3339, value); err == nil { // versitygw cannot read it
				header.Set(name, at.UTC().Format(http.TimeFormat))
			}
		}
	}
	if c.r.Method == http.MethodGet || c.r.Method == http.MethodHead {
		return
	}
	header.Del("If-Match") // versitygw refuses some conditions of writes
	header.Del("If-None-Match")
	if c.r.Method == http.MethodDelete {
		return
	}
	for name := range strings.FieldsSeq(lockNames) {
		if c.isAnonymous() && c.r.Header.Get(name) != "" { // undoes hideAnonymousLock
			header.Set(name, c.r.Header.Get(name))
		} else if len(header.Peek(name)) == 0 {
			header.Del(name)
		}
	}
	// versitygw demands a checksum for a locked object, which links and many clients do not send.
	// It has already set up the verification of a real one.
	if b.Documents[docLock] != "" && c.objectKey() != "" && c.r.Header.Get("Content-Md5") == "" {
		header.Set("Content-Md5", "not required")
	}
}

// hideAnonymousLock removes the lock from an anonymous upload until adjustHeaders restores it.
// versitygw would refuse it whatever the policy says. mayUpload authorizes it instead.
func (c *call) hideAnonymousLock() {
	if c.r.Method != http.MethodPut || c.fiberCtx.Get("Authorization") != "" ||
		utils.IsPresignedURLAuth(c.fiberCtx) {
		return
	}
	for name := range strings.FieldsSeq(lockNames) {
		c.fast.Request.Header.Del(name)
	}
}

// adjustCopySource encodes the question marks in the key of a copy's source, and checks that key.
func (c *call) adjustCopySource() error {
	source := c.r.Header.Get(copySourceHeader)
	if source == "" {
		return nil
	}
	object, _, _ := strings.Cut(source, versionQuery)
	source = strings.ReplaceAll(object, "?", "%3F") + source[len(object):]
	c.fast.Request.Header.Set(copySourceHeader, source)
	if _, key, _, err := backend.ParseCopySource(source); err == nil && !isKeyInBucket(key) {
		return s3err.GetInvalidArgumentErr(s3err.InvalidArgCopySourceObject, key)
	}
	return nil
}

// offerSourceVersion puts the version of a copy's source into the URL, where conditions on
// s3:VersionId read it.
func (c *call) offerSourceVersion() {
	_, _, version, err := backend.ParseCopySource(c.fiberCtx.Get(copySourceHeader))
	if err == nil && version != "" {
		c.fast.QueryArgs().Set("versionId", version)
	}
}
