package s3

import (
	"context"
	"encoding/json"
	"slices"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/versity/versitygw/auth"

	"github.com/underlay/underlay/feature/s3/buckets"
)

// grantsOf returns the stored form of an ACL. It omits the first grant, which is the owner's, so
// that an earlier owner keeps no rights.
func grantsOf(acl []byte) (string, error) {
	parsed, err := auth.ParseACL(acl)
	if err != nil || len(parsed.Grantees) < 2 {
		return "", err
	}
	grants, err := json.Marshal(parsed.Grantees[1:])
	return string(grants), err
}

// parsedACL returns the grants that are in effect.
func parsedACL(b *buckets.Bucket) (auth.ACL, error) {
	acl := auth.ACL{Owner: principal(b.Account)}
	if grants := b.Documents[docGrants]; grants != "" {
		if err := json.Unmarshal([]byte(grants), &acl.Grantees); err != nil {
			return auth.ACL{}, err
		}
		if accessBlockOf(b.Settings).IgnorePublicAcls {
			acl.Grantees = slices.DeleteFunc(acl.Grantees, isPublicGrant)
		}
	}
	acl.Grantees = slices.Insert(acl.Grantees, 0, auth.Grantee{Access: acl.Owner,
		Permission: auth.PermissionFullControl, Type: types.TypeCanonicalUser})
	return acl, nil
}

func aclOf(_ *call, b *buckets.Bucket) ([]byte, error) {
	acl, err := parsedACL(b)
	if err != nil {
		return nil, err
	}
	return json.Marshal(acl)
}

func (store) GetBucketAcl(ctx context.Context, in *s3.GetBucketAclInput) ([]byte, error) {
	return withBucket(ctx, *in.Bucket, aclOf)
}

func (store) PutBucketAcl(ctx context.Context, name string, acl []byte) error {
	grants, err := grantsOf(acl)
	if err != nil {
		return err
	}
	return changeSettings(ctx, name, func(s *buckets.Settings) error {
		s.Documents[docGrants] = grants
		return checkBlockedACL(*s, acl)
	})
}

// GetObjectAcl returns the ACL of the bucket. Objects have none of their own.
func (store) GetObjectAcl(ctx context.Context,
	in *s3.GetObjectAclInput) (*s3.GetObjectAclOutput, error) {
	return nil, onBucket(ctx, *in.Bucket, func(c *call, b *buckets.Bucket) error {
		if _, err := c.object(b, *in.Key, c.query("versionId")); err != nil {
			return err
		}
		stored, err := aclOf(c, b)
		if err != nil {
			return err
		}
		acl, err := auth.ParseACLOutput(stored, "")
		if err != nil {
			return err
		}
		acl.Owner = ownerOf(b)
		c.reply = acl
		return nil
	})
}

func ownerOf(b *buckets.Bucket) *types.Owner {
	return &types.Owner{ID: new(principal(b.Account)), DisplayName: new(principal(b.Account))}
}
