package s3

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
	"github.com/versity/versitygw/auth"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/feature/accounts"
	"github.com/underlay/underlay/feature/s3/buckets"
	"github.com/underlay/underlay/proxy/fault"
)

// Keys knows the S3 keys and their accounts, see [accounts.Guard].
type Keys interface {
	S3Key(ctx context.Context, id string) (accounts.S3Key, error)
	HasAccount(id string) bool
}

// imported is the prefix of accounts that were created for an imported key.
const imported = accounts.KindS3 + " "

// principal returns the name of an account in policies and grants: its ID, or its imported access
// key.
func principal(account string) string {
	return strings.TrimPrefix(cmp.Or(account, consensus.ByCluster), imported)
}

// iam implements the part of auth.IAMService that requests need.
type iam struct {
	auth.IAMService
	keys Keys
}

// GetUserAccount returns the account of an access key. The key's ID is passed along in the
// SessionToken field.
func (a iam) GetUserAccount(id string) (auth.Account, error) {
	key, err := a.keys.S3Key(context.Background(), id)
	switch {
	case err != nil && fault.Status(err) == http.StatusForbidden:
		return auth.Account{}, auth.ErrNoSuchUser
	case err != nil:
		return auth.Account{}, byStatus(err)
	}
	role := auth.RoleUser
	switch {
	case !key.Owner.Confined:
		role = auth.RoleAdmin
	case key.Creates:
		role = auth.RoleUserPlus
	}
	return auth.Account{Access: principal(key.Owner.Name), Secret: key.Secret, Role: role,
		SessionToken: key.ID}, nil
}

// ResolveAccounts returns the principals that do not exist.
func (a iam) ResolveAccounts(principals []string) ([]string, error) {
	unknown := slices.DeleteFunc(slices.Clone(principals), func(p string) bool {
		return p == principal(p) && a.keys.HasAccount(p) || a.keys.HasAccount(imported+p)
	})
	if slices.ContainsFunc(unknown, func(p string) bool { return strings.Contains(p, "=") }) {
		return nil, errGrantee() // see withBareGrantees; the library would log an internal error
	}
	return unknown, nil
}

// grantsOf returns the stored form of an ACL. It lacks the first grant, which is the owner's, so
// that an earlier owner keeps no rights.
func grantsOf(acl []byte) (string, error) {
	parsed, err := auth.ParseACL(acl)
	if err != nil || len(parsed.Grantees) < 2 {
		return "", err
	}
	grants, err := json.Marshal(parsed.Grantees[1:])
	return string(grants), err
}

func parsedACL(b *buckets.Bucket) (auth.ACL, error) {
	acl := auth.ACL{Owner: principal(b.Account)}
	if err := json.Unmarshal([]byte(cmp.Or(b.Documents[docGrants], "[]")), &acl.Grantees); err != nil {
		return auth.ACL{}, err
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
	return within(ctx, *in.Bucket, aclOf)
}

func (store) PutBucketAcl(ctx context.Context, name string, acl []byte) error {
	grants, err := grantsOf(acl)
	if err != nil {
		return err
	}
	return putDocument(ctx, name, docGrants, grants)
}

// GetObjectAcl returns the ACL of the bucket. Objects have none of their own.
func (store) GetObjectAcl(ctx context.Context,
	in *s3.GetObjectAclInput) (*s3.GetObjectAclOutput, error) {
	return nil, do(ctx, *in.Bucket, func(c *call, b *buckets.Bucket) error {
		if _, err := c.object(b, *in.Key, c.query("versionId")); err != nil {
			return err
		}
		stored, err := aclOf(c, b)
		acl, unread := auth.ParseACLOutput(stored, "")
		acl.Owner = ownerOf(b)
		c.reply = acl
		return errors.Join(err, unread)
	})
}

func ownerOf(b *buckets.Bucket) *types.Owner {
	return &types.Owner{ID: new(principal(b.Account)), DisplayName: new(principal(b.Account))}
}
