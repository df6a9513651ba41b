package s3

import (
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"net/http"
	"slices"
	"strings"

	lru "github.com/hashicorp/golang-lru/v2"
	"github.com/versity/versitygw/auth"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/feature/accounts"
	"github.com/underlay/underlay/proxy/fault"
)

// importedPrefix is the prefix of accounts that were created for an imported key.
const importedPrefix = accounts.KindS3 + " "

// principal returns the name of an account in policies and grants: its ID, or its imported access
// key.
func principal(account string) string {
	return strings.TrimPrefix(cmp.Or(account, authz.ByCluster), importedPrefix)
}

// iam implements the part of auth.IAMService that requests need.
type iam struct {
	auth.IAMService
	guard       *accounts.Guard
	signingKeys *lru.Cache[signingScope, []byte]
}

var _ auth.SigningKeyProvider = iam{}

// maxSigningKeys bounds the number of cached signing keys.
const maxSigningKeys = 1024

// signingScope has all inputs of a signing key.
type signingScope struct{ secret, date, region, service string }

// DeriveSigningKey returns the account of an access key, and the key that its version 4 signatures
// use on one day. Deriving that key takes four HMACs, and checking a signature only one, so it is
// cached. The access key is looked up each time, so a revocation applies at once.
func (a iam) DeriveSigningKey(id, sessionToken, date, region, service string) ([]byte, auth.Account,
	error) {
	if sessionToken != "" || strings.HasPrefix(id, "ASIA") { // the marks of temporary credentials
		return nil, auth.Account{}, auth.ErrInvalidSessionToken
	}
	account, err := a.GetUserAccount(id)
	if err != nil {
		return nil, auth.Account{}, err
	}
	if key, ok := a.signingKeys.Get(signingScope{account.Secret, date, region, service}); ok {
		return key, account, nil
	}
	key := []byte("AWS4" + account.Secret)
	for _, part := range []string{date, region, service, "aws4_request"} {
		mac := hmac.New(sha256.New, key)
		mac.Write([]byte(part))
		key = mac.Sum(nil)
	}
	// versitygw's strings may point into buffers that it reuses.
	a.signingKeys.Add(signingScope{account.Secret, strings.Clone(date), strings.Clone(region),
		strings.Clone(service)}, key)
	return key, account, nil
}

// GetUserAccount returns the account of an access key. The key's ID is passed along in the
// SessionToken field.
func (a iam) GetUserAccount(id string) (auth.Account, error) {
	key, err := a.guard.S3Key(context.Background(), id)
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
		return p == principal(p) && a.guard.HasAccount(p) || a.guard.HasAccount(importedPrefix+p)
	})
	if slices.ContainsFunc(unknown, func(p string) bool { return strings.Contains(p, "=") }) {
		return nil, errGrantee() // see withBareGrantees; versitygw would log an internal error
	}
	return unknown, nil
}
