package s3

import (
	"encoding/json"
	"slices"

	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/versity/versitygw/auth"
	"github.com/versity/versitygw/s3api/controllers"

	"github.com/underlay/underlay/feature/s3/buckets"
)

// versitygw adds an ACL's grants to a policy, and lets a grant allow only a few actions. Here a
// policy replaces the grants to accounts, and a grant allows more. versitygw therefore gets no
// grants for a signed request. It gets them as a policy, if the bucket has none.

// enforcedACL returns the ACL that versitygw evaluates.
func (c *call) enforcedACL(b *buckets.Bucket) ([]byte, error) {
	if c.isSigned() {
		return json.Marshal(auth.ACL{Owner: principal(b.Account)})
	}
	return aclOf(b)
}

// showACL returns the controller that sends the bucket's ACL with its grants.
func (c *call) showACL() controllers.Controller {
	stored, err := aclOf(c.firstBucket)
	if err != nil {
		return replyWith(nil, err)
	}
	return replyWith(auth.ParseACLOutput(stored, c.acl().Owner))
}

// grantedActions returns the actions that a permission allows to an account. WRITE allows no
// setting that could open the bucket or end the protection of its objects.
func grantedActions(permission auth.Permission) []auth.Action {
	switch permission {
	case auth.PermissionRead:
		return []auth.Action{auth.ListBucketAction, auth.ListBucketVersionsAction,
			auth.ListBucketMultipartUploadsAction, auth.ListMultipartUploadPartsAction,
			auth.GetObjectAction, auth.GetObjectVersionAction,
			auth.GetObjectAttributesAction, auth.GetObjectVersionAttributesAction,
			auth.GetObjectTaggingAction, auth.GetObjectVersionTaggingAction,
			auth.GetObjectLegalHoldAction, auth.GetObjectRetentionAction,
			auth.GetBucketCorsAction, auth.GetBucketLocationAction,
			auth.GetBucketObjectLockConfigurationAction, auth.GetBucketOwnershipControlsAction,
			auth.GetBucketPolicyAction, auth.GetBucketPolicyStatusAction, auth.GetBucketTaggingAction,
			auth.GetBucketVersioningAction, auth.GetBucketWebsiteAction}
	case auth.PermissionWrite:
		return []auth.Action{auth.PutObjectAction, auth.AbortMultipartUploadAction,
			auth.DeleteObjectAction, auth.DeleteObjectVersionAction,
			auth.PutObjectTaggingAction, auth.PutObjectVersionTaggingAction,
			auth.DeleteObjectTaggingAction, auth.DeleteObjectVersionTaggingAction,
			auth.PutObjectAclAction, auth.PutObjectLegalHoldAction, auth.PutObjectRetentionAction,
			auth.RestoreObjectAction, auth.PutBucketCorsAction, auth.PutBucketTaggingAction}
	case auth.PermissionReadAcp:
		return []auth.Action{auth.GetBucketAclAction, auth.GetObjectAclAction}
	case auth.PermissionWriteAcp:
		return []auth.Action{auth.PutBucketAclAction}
	}
	return nil
}

func statementOn(bucket, effect, who string, actions ...auth.Action) statement {
	s := allActionsStatement(effect, who, bucket)
	s.Action = actions
	return s
}

// grantStatements returns the statements that the bucket's ACL adds to the request's policy.
func (c *call) grantStatements(b *buckets.Bucket) (statements []any, err error) {
	who := c.account()
	if b.Documents[docGrants] == "" || who.Access == principal(b.Account) ||
		who.Role == auth.RoleAdmin || c.isSigned() && b.Documents[docPolicy] != "" {
		return nil, nil
	}
	acl, err := parsedACL(b)
	if err != nil {
		return nil, err
	}
	if !c.isSigned() {
		return c.publicWriteStatements(b, acl), nil
	}
	for _, g := range acl.Grantees {
		named := g.Type == types.TypeCanonicalUser && g.Access == who.Access
		actions := grantedActions(g.Permission)
		switch {
		case named && g.Permission == auth.PermissionFullControl:
			statements = append(statements, allActionsStatement("Allow", who.Access, b.Name),
				statementOn(b.Name, "Deny", who.Access, auth.BypassGovernanceRetentionAction))
		case actions != nil && (named || g.Type == types.TypeGroup && isPublicGrant(g)):
			statements = append(statements, statementOn(b.Name, "Allow", who.Access, actions...))
		}
	}
	return statements, nil
}

// publicWriteStatements returns the rights of an anonymous request under a public WRITE grant. It
// lists only the rights that versitygw does not give by itself.
func (c *call) publicWriteStatements(b *buckets.Bucket, acl auth.ACL) []any {
	if !acl.IsPublic(auth.PermissionWrite) {
		return nil
	}
	actions := []auth.Action{auth.DeleteObjectVersionAction}
	if slices.Contains([]string{"PUT object", "POST bucket"}, c.operation()) {
		actions = append(actions, auth.PutObjectTaggingAction, auth.PutObjectRetentionAction,
			auth.PutObjectLegalHoldAction)
	}
	return []any{statementOn(b.Name, "Allow", "*", actions...)}
}
