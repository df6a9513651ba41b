package accounts

import (
	"cmp"
	"strings"
	"time"
)

// accountOf returns the account for a credential. The parameter named is the account name or ID
// from the request. If the request names no account, a new token or user takes over the account of
// an earlier one with the same name, see reusableAccounts. A new user does not take over the
// account "user NAME" if that was renamed.
func (s *snapshot) accountOf(c *credential, named string, now time.Time) (*account, error) {
	if named != "" {
		return s.accountNamed(named)
	}
	// kind is the ID prefix of the accounts that c may take over. id is the ID for a new account.
	kind, id := KindToken+" ", c.String()
	switch a := s.accounts[cmp.Or(c.Account, id)]; {
	case a != nil && c.Account == "" && strings.HasPrefix(a.id, KindUser+" ") && a.Name != c.Name:
		kind, id = randomAccountPrefix, randomAccountPrefix+randomHex(idBytes)
	case a != nil:
		return a, nil
	case !c.isToken():
		return &account{Name: c.Name, id: id}, nil
	}
	if left := s.reusableAccounts(c, kind, now); len(left) == 1 {
		return left[0], nil
	}
	return &account{Name: c.Name, id: id}, nil
}

// reusableAccounts returns the accounts that a new credential could take over. They have the
// credential's name, an ID that begins with kind, and no valid credential. If no such account
// exists, it also returns accounts with valid credentials, provided that none serves the
// same purpose as c; see samePurpose.
func (s *snapshot) reusableAccounts(c *credential, kind string, now time.Time) []*account {
	namesakesBut := func(taken map[string]bool) []*account {
		return s.accountsWhere(func(a *account) bool {
			return a.Name == c.Name && strings.HasPrefix(a.id, kind) && !taken[a.id]
		})
	}
	if unused := namesakesBut(s.inUse(now, anyCredential)); len(unused) > 0 {
		return unused
	}
	return namesakesBut(s.inUse(now, c.samePurpose))
}

// samePurpose reports whether the other credential serves the same purpose as c, so that c must not
// take over its account. An S3 key never does. A credential with the scope publish:NAME does if c
// has such a scope too, or has the same name. Any other credential always does.
func (c *credential) samePurpose(other *credential) bool {
	switch {
	case other.isS3():
		return false
	case other.Publishes != "":
		return c.Publishes != "" || other.Name == c.Name
	default:
		return true
	}
}

func anyCredential(*credential) bool { return true }

// inUse returns the IDs of the accounts with an unexpired credential that passes the filter. Issued
// tokens are ignored.
func (s *snapshot) inUse(now time.Time, counts func(*credential) bool) map[string]bool {
	used := make(map[string]bool)
	for _, c := range s.byKey {
		if c.Parent == "" && !c.expired(now) && counts(c) {
			used[c.Account] = true
		}
	}
	return used
}
