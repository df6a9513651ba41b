package accounts

import (
	"cmp"
	"strings"
	"time"
)

// accountOf returns the account for a new credential. named is the account name or ID in the
// request. If it is empty, a token takes over the account of an earlier token with the same name,
// see abandoned. So does a user, unless the account was renamed.
func (b *snapshot) accountOf(c *credential, named string, now time.Time) (*account, error) {
	if named != "" {
		return b.accountNamed(named)
	}
	kind, id := KindToken+" ", c.String() // ID prefix of reusable accounts; ID for a new one
	switch a := b.accounts[cmp.Or(c.Account, id)]; {
	case a != nil && c.Account == "" && strings.HasPrefix(a.id, KindUser+" ") && a.Name != c.Name:
		kind, id = newAccount, newAccount+randomHex(idBytes)
	case a != nil:
		return a, nil
	case !c.isToken():
		return &account{Name: c.Name, id: id}, nil
	}
	if left := b.abandoned(c, kind, now); len(left) == 1 {
		return left[0], nil
	}
	return &account{Name: c.Name, id: id}, nil
}

// abandoned returns the accounts that a new credential could take over. Such an account has the
// credential's name, an ID with the prefix kind, and no competing credential (see hasRival).
// Accounts without any valid credential take precedence.
func (b *snapshot) abandoned(c *credential, kind string, now time.Time) []*account {
	namesakesBut := func(taken map[string]bool) []*account {
		return b.accountsWhere(func(a *account) bool {
			return a.Name == c.Name && strings.HasPrefix(a.id, kind) && !taken[a.id]
		})
	}
	if unused := namesakesBut(b.inUse(now, anyCredential)); len(unused) > 0 {
		return unused
	}
	return namesakesBut(b.inUse(now, c.hasRival))
}

// hasRival reports whether an account has another credential for the same purpose as c. The account
// may then belong to somebody else. An S3 key cannot replace a token or a user, and a publish token
// can replace only another one. Valid tokens with equal names are always rivals.
func (c *credential) hasRival(other *credential) bool {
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

// inUse returns the IDs of the accounts that have an unexpired credential for which counts is true.
// Issued tokens are ignored.
func (b *snapshot) inUse(now time.Time, counts func(*credential) bool) map[string]bool {
	used := make(map[string]bool)
	for _, c := range b.byKey {
		if c.Parent == "" && !c.expired(now) && counts(c) {
			used[c.Account] = true
		}
	}
	return used
}
