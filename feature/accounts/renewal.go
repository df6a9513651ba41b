package accounts

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/underlay/underlay/consensus/authz"
)

// accountOf returns the account for a credential. The parameter named is the account name or ID
// from the request. If the request names no account, a new user gets a new one. A new token takes
// over the account of an earlier token with the same name, see reusableAccounts. So does an S3 key
// that is imported again, and a person who signs in again.
func (s *snapshot) accountOf(c *credential, named string, now time.Time) (*account, error) {
	if named != "" {
		return s.accountNamed(named)
	}
	id := c.String() // for a new account
	switch a := s.accounts[cmp.Or(c.Account, id)]; {
	case a != nil && c.Account == "" && c.isUser():
		id = randomAccountPrefix + randomHex(idBytes)
	case a != nil:
		return a, nil
	case c.isToken():
		if left := s.reusableAccounts(c, now); len(left) == 1 {
			return left[0], nil
		}
	}
	return &account{Name: c.Name, id: id}, nil
}

// UsePrivateObjects sets the function that reports whether an account has private objects. It must
// be called before any request.
func (g *Guard) UsePrivateObjects(has func(ctx context.Context, account string) (bool, error)) {
	g.hasPrivateObjects = has
}

// checkRenewal refuses a new credential that would get private objects by its name alone. The
// credential's request names no account.
func (g *Guard) checkRenewal(ctx context.Context, s *snapshot, c *credential) error {
	a, err := s.accountOf(c, "", g.now())
	if err != nil || s.accounts[a.id] == nil || g.hasPrivateObjects == nil {
		return err
	}
	has, err := g.hasPrivateObjects(authz.AsOperator(ctx), a.id)
	if err != nil {
		return fmt.Errorf("look for private objects of the account %s: %w", a.id, err)
	}
	if has {
		return refuse(http.StatusConflict, "the account of the earlier %s has private objects; to act "+
			"for it, use --for %q, or the field \"for\"; for a new account, choose another name",
			c.Name, a.id)
	}
	return nil
}

// reusableAccounts returns the accounts that a new token could take over. They were created for a
// token, have the name of c, and have no valid credential. If no such account exists, it also
// returns accounts with valid credentials, provided that none serves the same purpose as c; see
// samePurpose.
func (s *snapshot) reusableAccounts(c *credential, now time.Time) []*account {
	namesakesBut := func(taken map[string]bool) []*account {
		return s.accountsWhere(func(a *account) bool {
			return a.Name == c.Name && strings.HasPrefix(a.id, KindToken+" ") && !taken[a.id]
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
