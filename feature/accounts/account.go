package accounts

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/proxy/access"
)

// accountKeys is the key prefix of account records. The account's ID follows the prefix.
const accountKeys = prefix + "account/"

// randomAccountPrefix is the prefix of random account IDs, which an account gets if a request
// creates it by name, or if a removed user had the name of its user. Other accounts have the ID of
// their first credential, such as "token ID" or "user NAME".
const randomAccountPrefix = "account "

// account owns pins, names and keys. Credentials act for it, and it outlives them. Its exported
// fields are stored.
type account struct {
	Name string `json:"name"` // display name
	// Issuer is the OpenID Connect provider of a person. Records of releases before 0.4 have none.
	Issuer      string `json:"issuer,omitempty"`
	Incarnation string `json:"tenure,omitempty"` // see IncarnationOf
	limits
	id       string // the owner in claims on pins; [authz.ByCluster] for the operator
	revision uint64 // the revision at which the quota was stored
	// stored is false if the account has no record, and is known only because credentials refer to it.
	stored bool
}

// resolve adds the accounts that have credentials but no record, and copies each account's quota to
// its credentials. The most recently stored quota wins, because releases before 0.3
// stored quotas only in credential records.
func (s *snapshot) resolve() {
	for _, c := range s.byKey {
		if c.Parent != "" {
			continue
		}
		c.Account = cmp.Or(c.Account, c.String())
		a := s.accounts[c.Account]
		if a == nil {
			a = &account{Name: c.Name, id: c.Account}
			s.accounts[a.id] = a
		}
		if c.revision > a.revision {
			a.limits, a.revision = c.limits, c.revision
		}
	}
	for _, c := range s.byKey {
		if c.Parent == "" {
			c.limits = s.accounts[c.Account].limits
		}
	}
}

// accountNamed returns the account with a name or ID. For an unknown name it returns a new account
// that is not stored yet.
func (s *snapshot) accountNamed(name string) (*account, error) {
	if a, err := s.knownAccount(name); a != nil || err != nil {
		return a, err
	}
	if err := checkName(name, tokenNameChars); err != nil {
		return nil, err
	}
	return &account{Name: name, id: randomAccountPrefix + randomHex(idBytes)}, nil
}

// knownAccount returns the account with a name or ID, or nil. It also accepts any ID of the form
// "token ID" or "user NAME": releases before 0.3 left resources without an account record when they
// revoked a credential.
func (s *snapshot) knownAccount(name string) (*account, error) {
	if a := s.accounts[name]; a != nil {
		return a, nil
	}
	kind, rest, _ := strings.Cut(name, " ")
	if rest != "" && (kind == KindToken || kind == KindUser) {
		return &account{Name: rest, id: name}, nil
	}
	found := s.accountsWhere(func(a *account) bool { return a.Name == name })
	switch len(found) {
	case 0:
		// Lists show the operator's account under OperatorName, so no new account may take that name.
		if name == api.OperatorName {
			return nil, invalid("name the operator's account by its ID, %q", api.OperatorID)
		}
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

// store stores a credential and its account, with the quota from the request. It fills in the
// credential's account and limits.
func (e *edit) store(c *credential, w api.GrantRequest, now time.Time) error {
	if e.byKey[c.key] == nil && len(e.byKey) >= maxCredentials {
		return refuse(http.StatusInsufficientStorage, "the limit of %d credentials is reached",
			maxCredentials)
	}
	old, err := e.accountOf(c, w.For, now)
	if err != nil {
		return err
	}
	for _, key := range []string{c.key, accountKeys + old.id} {
		if e.unreadable[key] {
			return refuse(http.StatusConflict, "%s exists, but this peer cannot read it; upgrade the peer",
				strings.TrimPrefix(key, prefix))
		}
	}
	next := *old
	next.Issuer = cmp.Or(next.Issuer, c.issuer)
	if c.isUser() && c.Account == "" && w.For == "" {
		next.Incarnation = randomHex(idBytes)
	}
	if err := next.limits.apply(w.MaxPins, w.MaxBytes); err != nil {
		return err
	}
	if next.id == authz.ByCluster && next.limits != (limits{}) {
		return invalid("max_pins, max_bytes: the operator has no quota")
	}
	e.storeAccount(old, &next)
	c.Account, c.limits = next.id, next.limits
	e.put(c.key, c)
	return nil
}

// storeAccount stores an account. It copies a changed quota to the account's credential records,
// because resolve takes the quota from the most recently written record.
func (e *edit) storeAccount(old, next *account) {
	if next.id != authz.ByCluster { // the operator's account has no record
		e.put(accountKeys+next.id, next)
	}
	if next.limits == old.limits {
		return
	}
	for _, c := range e.byKey {
		if c.Account == next.id && c.Parent == "" {
			limited := *c
			limited.limits = next.limits
			e.put(c.key, &limited)
		}
	}
}

// remove removes a credential and keeps its account.
func (e *edit) remove(c *credential) {
	e.delete(c.key)
	if a := e.accounts[c.Account]; a != nil && !a.stored {
		e.put(accountKeys+a.id, a)
	}
}

// maxAccounts is a soft limit. Above it, accounts without a credential are removed, but their
// resources are kept.
const maxAccounts = 20_000

// sweep removes long-expired credentials. Above maxAccounts it also removes the oldest accounts
// that have no credential. It must be the first step of an edit.
func (e *edit) sweep(now time.Time) {
	if excess := len(e.accounts) - maxAccounts; excess > 0 {
		inUse := e.inUse(time.Time{}, anyCredential)
		left := e.accountsWhere(func(a *account) bool {
			// The account of a user or of an OpenID Connect person is never removed, because a new user
			// with the same name, or a person from another issuer, could then get its ID.
			return a.revision > 0 && !inUse[a.id] && a.Issuer == "" &&
				!strings.HasPrefix(a.id, KindUser+" ")
		})
		slices.SortFunc(left, func(x, y *account) int { return cmp.Compare(x.revision, y.revision) })
		for _, a := range left[:min(len(left), excess, sweepBatch)] {
			e.delete(accountKeys + a.id)
		}
	}
	for _, c := range e.byKey {
		if len(e.ops) < sweepBatch && c.expired(now.Add(-expiredRetention)) {
			e.remove(c)
		}
	}
}

// accountsWhere returns the matching accounts, sorted by ID.
func (s *snapshot) accountsWhere(matches func(*account) bool) (found []*account) {
	for _, a := range s.accounts {
		if matches(a) {
			found = append(found, a)
		}
	}
	slices.SortFunc(found, func(x, y *account) int { return strings.Compare(x.id, y.id) })
	return found
}

// limits is the stored quota of an account; 0: no limit.
type limits struct {
	MaxPins  uint64 `json:"max_pins,omitempty"`
	MaxBytes uint64 `json:"max_bytes,omitempty"`
}

// owner returns the account of the credential.
func (c *credential) owner() authz.Owner {
	o := authz.Owner{Name: c.Account, Confined: !c.Scopes.Allows(access.Admin), MaxPins: c.MaxPins,
		MaxBytes: c.MaxBytes, Publishes: c.Publishes, NoFiles: c.lacksFiles()}
	if o.Name == authz.ByCluster {
		o.Name = ""
	}
	return o
}

// quota returns the limits of a credential, and the usage if there are limits. It queries the
// leader unless ctx allows stale reads.
func (r *Registry) quota(ctx context.Context, c *credential) (api.Quota, error) {
	q := api.Quota{MaxPins: c.MaxPins, MaxBytes: c.MaxBytes}
	owner := c.owner()
	if !owner.Limited() {
		return q, nil
	}
	used, err := r.values.UsageWithInterim(ctx, owner.Name)
	if err != nil {
		return q, fmt.Errorf("look up the usage of %s: %w", owner.Name, err)
	}
	q.Used = &api.Usage{Pins: used.Pins, Bytes: used.Bytes}
	return q, nil
}

// apply copies the limits that a request sets.
func (l *limits) apply(pins, bytes json.RawMessage) error {
	return cmp.Or(setLimit(&l.MaxPins, "max_pins", pins), setLimit(&l.MaxBytes, "max_bytes", bytes))
}

func setLimit(limit *uint64, name string, given json.RawMessage) error {
	if given == nil {
		return nil
	}
	*limit = 0 // JSON null removes the limit
	if json.Unmarshal(given, limit) != nil || *limit == 0 && string(given) != "null" {
		return invalid("%s: must be a whole number above 0, or null for no limit", name)
	}
	return nil
}
