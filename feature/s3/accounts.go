package s3

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strings"

	"github.com/versity/versitygw/auth"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/feature/accounts"
	"github.com/underlay/underlay/proxy/fault"
)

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
	guard *accounts.Guard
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
		return p == principal(p) && a.guard.HasAccount(p) || a.guard.HasAccount(imported+p)
	})
	if slices.ContainsFunc(unknown, func(p string) bool { return strings.Contains(p, "=") }) {
		return nil, errGrantee() // see withBareGrantees; the library would log an internal error
	}
	return unknown, nil
}
