package s3

import (
	"context"
	"net/http"
	"strings"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/versity/versitygw/auth"

	"github.com/underlay/underlay/feature/s3/buckets"
)

// Objects have no ACL of their own. A request is refused if it asks for fewer readers than the
// bucket's ACL gives the object.

const (
	aclHeader   = "x-amz-acl"
	aclField    = "acl" // of a form
	grantPrefix = "x-amz-grant-"
)

// wantedACL is the ACL that a request asks for.
type wantedACL struct {
	grants  bool // it has grant headers
	limited bool // it leaves out the public
	private bool // it leaves out all other accounts
	public  bool // it names everybody, or everybody with a key
}

func (c *call) wantedACL() (w wantedACL) {
	grantsToAll := false
	add := func(name, value string) {
		name = strings.ToLower(name)
		switch {
		case value == "":
		case strings.HasPrefix(name, grantPrefix):
			reads := name == grantPrefix+"read" || name == grantPrefix+"full-control"
			w.grants = true
			w.public = w.public || strings.Contains(value, "/groups/global/")
			grantsToAll = grantsToAll || reads && strings.Contains(value, "/global/AllUsers")
		case name == aclHeader:
			canned := types.ObjectCannedACL(value)
			w.private = w.private || canned == types.ObjectCannedACLPrivate
			w.public = w.public || strings.HasPrefix(value, "public-") ||
				canned == types.ObjectCannedACLAuthenticatedRead
			w.limited = w.limited || canned != types.ObjectCannedACLPublicRead &&
				canned != types.ObjectCannedACLPublicReadWrite &&
				canned != types.ObjectCannedACLBucketOwnerFullControl // leaves it to the bucket
		}
	}
	for name, values := range c.r.Header {
		for _, value := range values {
			add(name, value)
		}
	}
	w.limited = w.limited || w.grants && !grantsToAll
	return w
}

// isExposedByACL reports whether the bucket's ACL alone gives an object more readers than the
// request wants. The owner of a website or a public policy has published the object on purpose, and
// clients such as rclone send "private" unasked.
func (c *call) isExposedByACL(b *buckets.Bucket, key string) (bool, error) {
	wanted := c.wantedACL()
	if !wanted.limited || b.Site.On || b.Documents[docGrants] == "" {
		return false, nil
	}
	rules, err := readRulesOf(b)
	if err != nil {
		return false, err
	}
	if rules.alwaysApplies(rules.allows, auth.GetObjectAction, key) ||
		rules.alwaysApplies(rules.denials, auth.GetObjectAction, key) {
		return false, nil
	}
	return rules.acl.IsPublic(auth.PermissionRead) ||
		wanted.private && rules.sharedByACL(c.account().Access), nil
}

// checkACL refuses a new object whose ACL cannot be kept.
func (c *call) checkACL(b *buckets.Bucket, key string) error {
	if err := c.mayGiveACL(b, key); err != nil {
		return err
	}
	if err := c.checkBlockedObjectACL(b); err != nil {
		return err
	}
	exposed, err := c.isExposedByACL(b, key)
	if err != nil || !exposed {
		return err
	}
	return refusal(http.StatusBadRequest, "AccessControlListNotSupported", "The bucket's ACL lets "+
		"others read this object, whatever its ACL. Use a bucket that is not public, or send no ACL "+
		"or bucket-owner-full-control.")
}

// PutObjectAcl accepts only a canned ACL that the object has through its bucket anyway.
func (store) PutObjectAcl(ctx context.Context, in *s3.PutObjectAclInput) error {
	return onBucket(ctx, *in.Bucket, func(c *call, b *buckets.Bucket) error {
		if _, err := c.object(b, *in.Key, c.query("versionId")); err != nil {
			return err
		}
		if err := c.checkBlockedObjectACL(b); err != nil {
			return err
		}
		exposed, err := c.isExposedByACL(b, *in.Key)
		if err != nil {
			return err
		}
		acl, err := parsedACL(b)
		if err != nil {
			return err
		}
		has := in.ACL == types.ObjectCannedACLBucketOwnerFullControl ||
			in.ACL == types.ObjectCannedACLPrivate && len(acl.Grantees) == 1 ||
			in.ACL == types.ObjectCannedACLPublicRead && acl.IsPublic(auth.PermissionRead)
		if !has || exposed || c.wantedACL().grants || len(c.fast.Request.Body()) > 0 {
			return errUnsupported("An ACL that differs from the bucket's")
		}
		return nil
	})
}
