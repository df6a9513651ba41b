package accountscli

import (
	"context"
	"slices"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/cli"
	"github.com/underlay/underlay/client"
	"github.com/underlay/underlay/internal/human"
)

// This file tells users which access an account keeps when a credential is revoked.

// credential returns "token ID" or "user NAME", as an account lists its credentials.
func (creds Credentials) credential(id string) string { return creds.Noun + " " + id }

// accountsOf maps each given token ID or user name to its account.
func (creds Credentials) accountsOf(ctx context.Context, s *cli.Session,
	ids []string) (map[string]api.Account, error) {
	accounts, err := s.API.Accounts(ctx)
	if err != nil {
		return nil, err
	}
	found := make(map[string]api.Account)
	for _, id := range ids {
		i := slices.IndexFunc(accounts, func(a api.Account) bool {
			return slices.Contains(a.Credentials, creds.credential(id))
		})
		if i >= 0 {
			found[id] = accounts[i]
		}
	}
	if len(found) == len(ids) {
		return found, nil
	}
	// Accounts do not list their expired credentials, so find those in the list of all credentials.
	all, err := s.API.Grants(ctx, creds.Kind)
	if err != nil {
		return nil, err
	}
	for _, grant := range all {
		i := slices.IndexFunc(accounts, func(a api.Account) bool { return a.ID == grant.Account })
		if id := creds.Cells(grant)[0]; i >= 0 && slices.Contains(ids, id) {
			found[id] = accounts[i]
		}
	}
	return found, nil
}

// lookUpRemaining returns a function that warns if the accounts of revoked credentials still have
// other credentials. Call it before the revocation, which may end the caller's own access.
func (creds Credentials) lookUpRemaining(ctx context.Context, s *cli.Session,
	ids []string) (warn func(revoked []string)) {
	if creds.Kind == client.S3Keys {
		return func([]string) {}
	}
	accounts, err := creds.accountsOf(ctx, s, ids)
	return func(revoked []string) {
		if err != nil && len(revoked) > 0 {
			s.Warn("the S3 keys and other credentials of the account still work, but could not be "+
				"listed: %v; see \"underlay account ls\"", err)
		}
		var gone []string
		for _, id := range revoked {
			gone = append(gone, creds.credential(id))
		}
		warned := make(map[string]bool)
		for _, id := range revoked {
			account := accounts[id]
			if text := human.RemainingAccess(account, gone...); text != "" && !warned[account.ID] {
				warned[account.ID] = true
				s.Warn("%s", cli.Printable(text))
			}
		}
	}
}
