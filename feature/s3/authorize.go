package s3

import (
	"context"
	"net/http"
	"slices"

	"github.com/versity/versitygw/auth"
	"github.com/versity/versitygw/backend"
	"github.com/versity/versitygw/s3api/utils"

	"github.com/underlay/underlay/feature/s3/buckets"
)

// versitygw authorizes some requests for another key or action than theirs. The checks in this
// file repeat its decision with the right ones.

// fixedPolicy makes versitygw evaluate a given policy.
type fixedPolicy struct {
	backend.BackendUnsupported
	policy []byte
}

func (f fixedPolicy) GetBucketPolicy(context.Context, string) ([]byte, error) {
	return f.policy, nil
}

func (c *call) isAnonymous() bool { return utils.ContextKeyPublicBucket.IsSet(c.fiberCtx) }

// authorize authorizes an action on an object. A public ACL allows an anonymous one if it grants
// the permission.
func (c *call) authorize(b *buckets.Bucket, key string, action auth.Action,
	by auth.Permission) error {
	if !c.isAnonymous() {
		return auth.VerifyAccess(c.fiberCtx, store{}, auth.AccessOptions{Acc: c.account(),
			Acl: auth.ACL{Owner: principal(b.Account)}, Bucket: b.Name, Object: key,
			Actions: []auth.Action{action}})
	}
	acl, err := parsedACL(b)
	if err != nil {
		return err
	}
	// versitygw needs a list, even an empty one.
	statements := append([]any{}, statementsFor(b, "")...)
	if acl.IsPublic(by) {
		statements = append(statements, allActionsStatement("Allow", "*", b.Name))
	}
	policy, err := policyOf(statements...)
	if err != nil {
		return err
	}
	return auth.VerifyPublicAccess(c.fiberCtx, fixedPolicy{policy: policy}, []auth.Action{action}, by,
		b.Name, key)
}

// mayUseVersion authorizes an anonymous request for a version, which also needs the action on the
// latest version. versitygw has checked only the action on a version.
func mayUseVersion(ctx context.Context, name, key string, action auth.Action) error {
	return onBucket(ctx, name, func(c *call, b *buckets.Bucket) error {
		if !c.isAnonymous() || c.query("versionId") == "" {
			return nil
		}
		if c.r.Method == http.MethodGet || c.r.Method == http.MethodHead {
			return c.authorize(b, key, action, auth.PermissionRead)
		}
		return c.authorize(b, key, action, auth.PermissionWrite)
	})
}

// mayOnVersion is authorize for a version that the URL does not name. Conditions on s3:VersionId
// read it from there.
func (c *call) mayOnVersion(b *buckets.Bucket, key, version string, action auth.Action,
	by auth.Permission) error {
	c.fast.QueryArgs().Set("versionId", version)
	defer c.fast.QueryArgs().Del("versionId")
	return c.authorize(b, key, action, by)
}

// checkConditionKeys refuses a request with a value that its operation does not use, but that
// versitygw would offer to the conditions of a policy.
func (c *call) checkConditionKeys() error {
	reads := c.r.Method == http.MethodGet || c.r.Method == http.MethodHead
	if c.r.Header.Get(aclHeader) != "" && (reads || c.r.Method == http.MethodDelete) {
		return refusal(http.StatusBadRequest, "InvalidArgument", "This operation takes no ACL.")
	}
	has := c.fast.QueryArgs().Has
	if !has("prefix") && !has("delimiter") && !has("max-keys") {
		return nil
	}
	settings := []string{"acl", "cors", "encryption", "lifecycle", "object-lock", "ownershipControls",
		"policy", "policyStatus", "publicAccessBlock", "tagging", "versioning", "website",
		"accelerate", "analytics", "intelligent-tiering", "inventory", "logging", "metrics",
		"notification", "replication", "requestPayment"}
	if !reads || c.Target(c.r) != "bucket" || slices.ContainsFunc(settings, has) {
		return refusal(http.StatusBadRequest, "InvalidArgument",
			"Only a listing takes prefix, delimiter and max-keys.")
	}
	return nil
}

// mayConfigure authorizes an action on a setting that versitygw's controller does not serve.
func (c *call) mayConfigure(action auth.Action) error {
	name := c.firstBucket.Name
	return c.translate(auth.VerifyAccess(c.fiberCtx, store{}, auth.AccessOptions{Acl: c.acl(),
		Acc: c.account(), Bucket: name,
		Actions: []auth.Action{action}, IsPublicRequest: c.isAnonymous()}), name)
}

// mayGiveACL refuses a new object with an ACL if the policy denies s3:PutObjectAcl. That needs no
// Allow: such an ACL grants nothing, and many clients always send one.
func (c *call) mayGiveACL(b *buckets.Bucket, key string) error {
	if b.Documents[docPolicy] == "" || c.r.Header.Get(aclHeader) == "" && !c.wantedACL().grants {
		return nil
	}
	policy, err := policyOf(append(statementsFor(b, c.account().Access),
		allActionsStatement("Allow", "*", b.Name))...)
	if err != nil {
		return err
	}
	return auth.VerifyAccess(c.fiberCtx, fixedPolicy{policy: policy}, auth.AccessOptions{
		Acc: c.account(), Bucket: b.Name, Object: key, Actions: []auth.Action{auth.PutObjectAclAction}})
}

// mayUpload authorizes an upload. versitygw has not seen all fields of a form, or the lock of an
// anonymous upload.
func (c *call) mayUpload(b *buckets.Bucket, o buckets.Object) error {
	if c.formFields() == nil && !c.isAnonymous() {
		return nil
	}
	for action, needed := range map[auth.Action]bool{
		auth.PutObjectAction:          true,
		auth.PutObjectTaggingAction:   len(o.Tags) > 0,
		auth.PutObjectRetentionAction: o.Lock.Mode != "",
		auth.PutObjectLegalHoldAction: o.Lock.Legal != "",
	} {
		if !needed {
			continue
		}
		if err := c.authorize(b, o.Key, action, auth.PermissionWrite); err != nil {
			return err
		}
	}
	return nil
}
