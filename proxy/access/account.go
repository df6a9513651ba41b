package access

import (
	"cmp"
	"net/http"
	"slices"
	"strings"
	"time"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/records"
)

// accountKeys is followed by the ID of an account. Members of an earlier release read the values as
// unusable credentials.
const accountKeys = prefix + "account/"

// newAccount is the prefix of the IDs of accounts that were made with a name of their own. Others
// have the ID of their first credential: "token ID" or "user NAME".
const newAccount = "account "

// account owns pins, names and keys. Credentials act for it, and it outlives them. Its exported
// fields are stored.
type account struct {
	Name string `json:"name"` // display name
	limits
	id       string // as in claims; [consensus.ByCluster] is the operator's
	revision uint64 // of the limits
	stored   bool   // it has a record; without one it is implied by a credential
}

// value returns the operation that stores the account.
func (a *account) value() (consensus.Op, error) {
	table := records.Table[*account]{Prefix: accountKeys, Codec: records.JSON[*account](version)}
	return table.Put(a.id, a)
}

// resolve completes the accounts with the implied ones of credentials without a record, and gives
// each credential the quota of its account. The latest change counts, because members of an earlier
// release change quotas only in the records of credentials.
func (b *snapshot) resolve() {
	for _, c := range b.byKey {
		if c.Parent != "" {
			continue
		}
		c.Account = cmp.Or(c.Account, c.String())
		a := b.accounts[c.Account]
		if a == nil {
			a = &account{Name: c.Name, id: c.Account}
			b.accounts[a.id] = a
		}
		if c.revision > a.revision {
			a.limits, a.revision = c.limits, c.revision
		}
	}
	for _, c := range b.byKey {
		if c.Parent == "" {
			c.limits = b.accounts[c.Account].limits
		}
	}
}

// accountOf returns the account for a new credential. named is its name or ID in the request.
// Without it a token continues the account of an earlier token with the same name, which has no
// valid credential any more. A user does the same, unless that account was renamed.
func (b *snapshot) accountOf(c *credential, named string, now time.Time) (*account, error) {
	if named != "" {
		return b.accountNamed(named)
	}
	kind, id := KindToken+" ", c.String() // of an account to continue, and of a new one
	switch a := b.accounts[cmp.Or(c.Account, id)]; {
	case a != nil && c.Account == "" && strings.HasPrefix(a.id, KindUser+" ") && a.Name != c.Name:
		kind, id = newAccount, newAccount+randomHex(idBytes)
	case a != nil:
		return a, nil
	case !c.isToken():
		return &account{Name: c.Name, id: id}, nil
	}
	inUse := b.inUse(now)
	left := b.accountsWhere(func(a *account) bool {
		return a.Name == c.Name && strings.HasPrefix(a.id, kind) && !inUse[a.id]
	})
	if len(left) == 1 {
		return left[0], nil
	}
	return &account{Name: c.Name, id: id}, nil
}

// inUse returns the IDs of all accounts with a valid credential.
func (b *snapshot) inUse(now time.Time) map[string]bool {
	used := make(map[string]bool)
	for _, c := range b.byKey {
		if c.Parent == "" && !c.expired(now) {
			used[c.Account] = true
		}
	}
	return used
}

// accountNamed returns the account with a name or ID. An unknown name gets a new account.
func (b *snapshot) accountNamed(name string) (*account, error) {
	if a, err := b.knownAccount(name); a != nil || err != nil {
		return a, err
	}
	if err := checkName(name, tokenNames); err != nil {
		return nil, err
	}
	return &account{Name: name, id: newAccount + randomHex(idBytes)}, nil
}

// knownAccount returns the account with a name or ID, or nil. Credentials that an earlier release
// has revoked have left things without a record of their account; their IDs are valid too.
func (b *snapshot) knownAccount(name string) (*account, error) {
	if a := b.accounts[name]; a != nil {
		return a, nil
	}
	kind, rest, _ := strings.Cut(name, " ")
	if rest != "" && (kind == KindToken || kind == KindUser) {
		return &account{Name: rest, id: name}, nil
	}
	found := b.accountsWhere(func(a *account) bool { return a.Name == name })
	switch len(found) {
	case 0:
		return nil, nil
	case 1:
		return found[0], nil
	}
	ids := make([]string, len(found))
	for i, a := range found {
		ids[i] = a.id
	}
	return nil, refuse(http.StatusConflict, "%d accounts are called %s; name one by its ID: %s",
		len(found), name, strings.Join(ids, ", "))
}

// joined returns the operations that store a credential and its account, with the quota of a
// request. It completes the credential.
func (b *snapshot) joined(c *credential, w wire.GrantRequest, now time.Time) ([]consensus.Op,
	error) {
	found, err := b.accountOf(c, w.For, now)
	if err != nil {
		return nil, err
	}
	a := *found
	if err := a.limits.apply(w); err != nil {
		return nil, err
	}
	if a.id == consensus.ByCluster && a.limits != (limits{}) {
		return nil, invalid("max_pins, max_bytes: the cluster has no quota")
	}
	ops, err := b.limit(found, a.limits)
	if err != nil {
		return nil, err
	}
	c.Account, c.limits = a.id, a.limits
	op, err := c.value()
	if ops = append(ops, op); err != nil || a.id == consensus.ByCluster {
		return ops, err
	}
	kept, err := a.value()
	return append(ops, kept), err
}

// limit returns the operations that store another quota of an account in the records of its
// credentials, where members of an earlier release look for it.
func (b *snapshot) limit(a *account, now limits) (ops []consensus.Op, err error) {
	if a.limits == now {
		return nil, nil
	}
	for _, c := range b.byKey {
		if c.Account != a.id || c.Parent != "" {
			continue
		}
		next := *c
		next.limits = now
		op, err := next.value()
		if err != nil {
			return nil, err
		}
		ops = append(ops, op)
	}
	return ops, nil
}

// removed returns the operations that remove a credential and keep its account.
func (b *snapshot) removed(c *credential) []consensus.Op {
	ops := []consensus.Op{consensus.DelValueOp(c.key)}
	if a := b.accounts[c.Account]; a != nil && !a.stored {
		if kept, err := a.value(); err == nil { // always, because it was decoded
			ops = append(ops, kept)
		}
	}
	return ops
}

// maxAccounts is the number of accounts above which the records of unused ones are removed. Their
// things stay.
const maxAccounts = 20_000

// surplus returns operations that remove the oldest records of accounts without a credential.
func (b *snapshot) surplus() (ops []consensus.Op) {
	excess := len(b.accounts) - maxAccounts
	if excess <= 0 {
		return nil
	}
	inUse := b.inUse(time.Time{})
	left := b.accountsWhere(func(a *account) bool { return a.revision > 0 && !inUse[a.id] })
	slices.SortFunc(left, func(x, y *account) int { return cmp.Compare(x.revision, y.revision) })
	for _, a := range left[:min(len(left), excess, sweptAtOnce)] {
		ops = append(ops, consensus.DelValueOp(accountKeys+a.id))
	}
	return ops
}

// accountsWhere returns the accounts that match, by ID.
func (b *snapshot) accountsWhere(matches func(*account) bool) (found []*account) {
	for _, a := range b.accounts {
		if matches(a) {
			found = append(found, a)
		}
	}
	slices.SortFunc(found, func(x, y *account) int { return strings.Compare(x.id, y.id) })
	return found
}
