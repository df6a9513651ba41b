package s3

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/gofiber/fiber/v3"
	"github.com/versity/versitygw/auth"
	"github.com/versity/versitygw/s3api/controllers"
	"github.com/versity/versitygw/s3err"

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

func aclOf(b *buckets.Bucket) ([]byte, error) {
	acl, err := parsedACL(b)
	if err != nil {
		return nil, err
	}
	return json.Marshal(acl)
}

func (store) GetBucketAcl(ctx context.Context, in *s3.GetBucketAclInput) ([]byte, error) {
	return withBucket(ctx, *in.Bucket, (*call).enforcedACL)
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
		stored, err := aclOf(b)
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

// versitygw reads a grant header as a list of bare account IDs, and reports an unknown account
// as an internal error. S3's clients send id="ACCOUNT".

const grantHeaders = "full-control read read-acp write write-acp"

func errGrantee() s3err.APIError {
	return refusal(http.StatusBadRequest, "InvalidArgument", "Name an account that exists, by its "+
		`ID; in a grant header as id="ID". To open a bucket to everybody, use the ACL public-read.`)
}

// isAboutGrantee reports whether versitygw has failed because it does not know a grantee. That
// happens only after it has authorized the request.
//
// Foreign text of versitygw: its own error for this has no type.
func isAboutGrantee(err error) bool {
	return errors.Is(err, errGrantee()) ||
		err != nil && strings.HasPrefix(err.Error(), "accounts does not exist")
}

// withBareGrantees returns a controller that runs another with the grant headers in versitygw's
// form. versitygw has checked the signature.
func (c *call) withBareGrantees(run controllers.Controller) controllers.Controller {
	for permission := range strings.FieldsSeq(grantHeaders) {
		name := grantPrefix + permission
		if list := strings.Join(c.r.Header.Values(name), ","); list != "" {
			c.fast.Request.Header.Del(name)
			c.fast.Request.Header.Set(name, bareGrantees(list))
		}
	}
	return func(ctx fiber.Ctx) (*controllers.Response, error) {
		response, err := run(ctx)
		if isAboutGrantee(err) {
			return response, errGrantee()
		}
		return response, err
	}
}

func bareGrantees(list string) string {
	grantees := strings.Split(list, ",")
	for i, grantee := range grantees {
		grantees[i] = strings.Trim(strings.TrimPrefix(strings.TrimSpace(grantee), "id="), `"`)
	}
	return strings.Join(grantees, ",")
}
