package s3

import (
	"context"
	"net/http"
	"slices"
	"strings"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/versity/versitygw/auth"

	"github.com/underlay/underlay/feature/s3/buckets"
)

// Objects have no ACL of their own. A request is refused if it asks for fewer readers than the
// bucket gives the object.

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

// exposure returns the setting that gives an object more readers than the request wants, or "".
func (c *call) exposure(b *buckets.Bucket, key string) (setting string, err error) {
	wanted := c.wantedACL()
	if !wanted.limited {
		return "", nil
	}
	if b.Site.On {
		return "website", nil
	}
	acl, err := parsedACL(b)
	if err != nil {
		return "", err
	}
	allowed, denied, err := publicReads(b, key)
	if err != nil || denied {
		return "", err
	}
	isOtherReader := func(g auth.Grantee) bool {
		return g.Access != acl.Owner && g.Access != c.account().Access &&
			(g.Permission == auth.PermissionRead || g.Permission == auth.PermissionFullControl)
	}
	// For other accounts, a policy replaces the ACL.
	shared := b.Documents[docPolicy] == "" && slices.ContainsFunc(acl.Grantees, isOtherReader)
	switch {
	case allowed:
		return "policy", nil
	case acl.IsPublic(auth.PermissionRead), wanted.private && shared:
		return "ACL", nil
	}
	return "", nil
}

// publicReads reports whether the policy allows some anonymous reads of a key, and whether it
// denies all of them.
func publicReads(b *buckets.Bucket, key string) (allowed, denied bool, err error) {
	if b.Documents[docPolicy] == "" {
		return false, false, nil
	}
	if b.Fault(docPolicy) != nil || isRestricted(b) {
		return false, true, nil
	}
	policy, err := auth.ParsePolicyDocument([]byte(b.Documents[docPolicy]))
	if err != nil {
		return false, false, err
	}
	for _, s := range policy.Statement {
		if _, all := s.Principals["*"]; !all || !s.Resources.FindMatch(b.Name+"/"+key, nil) {
			continue
		}
		reads := s.Actions.FindMatch(auth.GetObjectAction)
		if s.Effect == auth.BucketPolicyAccessTypeAllow {
			allowed = allowed || reads
		} else {
			denied = denied || reads && len(s.Condition) == 0
		}
	}
	return allowed, denied, nil
}

// checkACL refuses a new object whose ACL cannot be kept.
func (c *call) checkACL(b *buckets.Bucket, key string) error {
	if err := c.mayGiveACL(b, key); err != nil {
		return err
	}
	if err := c.checkBlockedObjectACL(b); err != nil {
		return err
	}
	setting, err := c.exposure(b, key)
	if err != nil || setting == "" {
		return err
	}
	return refusal(http.StatusBadRequest, "AccessControlListNotSupported", "The bucket's %s lets "+
		"others read this object, whatever its ACL. Use a bucket that is not public, or send no ACL "+
		"or bucket-owner-full-control.", setting)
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
		exposed, err := c.exposure(b, *in.Key)
		if err != nil {
			return err
		}
		acl := c.acl()
		has := in.ACL == types.ObjectCannedACLBucketOwnerFullControl ||
			in.ACL == types.ObjectCannedACLPrivate && len(acl.Grantees) == 1 ||
			in.ACL == types.ObjectCannedACLPublicRead && acl.IsPublic(auth.PermissionRead)
		if !has || exposed != "" || c.wantedACL().grants || len(c.fast.Request.Body()) > 0 {
			return errUnsupported("An ACL that differs from the bucket's")
		}
		return nil
	})
}
