package access

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
)

const (
	// issuedFor is the lifetime of a token of POST /token.
	issuedFor = time.Hour
	// maxIssued is the largest number of such tokens per credential.
	maxIssued = 100
	// maxCredentials is the largest number of credentials.
	maxCredentials = 10_000
	// keptFor is the time for which expired credentials stay listed. It covers wrong clocks.
	keptFor = 24 * time.Hour
	// sweptAtOnce is the largest number of further credentials that one change removes.
	sweptAtOnce = 100
)

func (a accessAPI) makeToken(r *http.Request, w wire.GrantRequest) (any, error) {
	if err := checkName(w.Name, tokenNames); err != nil {
		return nil, err
	}
	if w.Password != "" {
		return nil, invalid("password: a token has none")
	}
	c, secret := a.freshToken(r, w.Name)
	s, err := a.add(r.Context(), c, w)
	s.Token = secret
	return s, err
}

func (a accessAPI) makeUser(r *http.Request, w wire.GrantRequest) (any, error) {
	if err := checkName(w.Name, "._-@"); err != nil {
		return nil, err
	}
	if w.Password == "" {
		return nil, invalid("password: must not be empty")
	}
	return a.add(r.Context(), a.fresh(r, userKeys+w.Name, w.Name), w)
}

// fresh returns a new credential, created by the caller of a request.
func (a accessAPI) fresh(r *http.Request, key, name string) *credential {
	return &credential{key: key, Name: name, Created: a.guard.now().UTC().Truncate(time.Millisecond),
		CreatedBy: IdentityOf(r.Context()).String()}
}

func (a accessAPI) freshToken(r *http.Request, name string) (c *credential, secret string) {
	secret = newToken()
	hash := hashSecret(secret)
	c = a.fresh(r, tokenKeys+idOf(hash), name)
	c.Hash = hash
	return c, secret
}

// add completes a new credential from a request, commits it, and describes it.
func (a accessAPI) add(ctx context.Context, c *credential,
	w wire.GrantRequest) (wire.Grant, error) {
	if err := c.apply(w, a.guard.now()); err != nil {
		return wire.Grant{}, err
	}
	consensus.Describe(ctx, "create %s %q: %s", c, c.Name, strings.Join(c.scopeNames(), " and "))
	err := a.guard.registry.change(ctx, func(b *snapshot) ([]consensus.Op, error) {
		terms := a.guard.terms.Load()
		first := !b.exists && terms.open && terms.admin == nil && len(a.guard.kubo) == 0
		switch {
		case b.byKey[c.key] != nil:
			return nil, refuse(http.StatusConflict, "%s already exists", c)
		case first && !c.isS3() && !c.Scopes.allows(Admin):
			return nil, invalid("scopes: the first credential must have admin, because otherwise " +
				"nobody could create another")
		case len(b.byKey) >= maxCredentials:
			return nil, refuse(http.StatusInsufficientStorage, "the limit of %d credentials is reached",
				maxCredentials)
		}
		ops, err := b.joined(c, w, a.guard.now())
		return append(a.sweep(b), ops...), err
	})
	if err != nil {
		return wire.Grant{}, err
	}
	return a.show(ctx, c)
}

// sweep returns operations that remove long expired credentials, and surplus accounts.
func (a accessAPI) sweep(b *snapshot) []consensus.Op {
	ops := b.surplus()
	for _, c := range b.byKey {
		if len(ops) < sweptAtOnce && c.expired(a.guard.now().Add(-keptFor)) {
			ops = append(ops, b.removed(c)...)
		}
	}
	return ops
}

// issue creates a token like IPFS Cluster does.
func (a accessAPI) issue(r *http.Request) (any, error) {
	who := IdentityOf(r.Context())
	if who.credential == nil {
		return nil, refuse(http.StatusForbidden, "only users and holders of a token can get "+
			"a token; this is %s", who)
	}
	secret, err := a.derive(r, who.credential, issuedFor)
	return map[string]string{"token": secret}, err
}

// derive creates a token that acts for another credential and ends with it, or after a time.
func (a accessAPI) derive(r *http.Request, parent *credential, lasts time.Duration) (secret string,
	err error) {
	for parent.Parent != "" {
		root := a.guard.registry.cached().byKey[parent.Parent]
		if root == nil {
			return "", refuse(http.StatusUnauthorized, "%s was revoked", parent)
		}
		parent = root
	}
	c, secret := a.freshToken(r, "of "+parent.String())
	c.Scopes, c.Parent, c.ParentHash = parent.Scopes, parent.key, parent.Hash
	c.Expires = c.Created.Add(lasts)
	err = a.guard.registry.change(r.Context(), func(b *snapshot) ([]consensus.Op, error) {
		living := 0
		for _, other := range b.byKey {
			if other.Parent == parent.key && !other.expired(a.guard.now()) {
				living++
			}
		}
		if living >= maxIssued {
			f := refuse(http.StatusTooManyRequests, "%s already has %d tokens of this kind", parent, living)
			f.wait = issuedFor / maxIssued
			return nil, f
		}
		op, err := c.value()
		return append(a.sweep(b), op), err
	})
	return secret, err
}

// change updates a credential with the fields that a request sets. Some fields are immutable.
func (k collection) change(r *http.Request, w wire.GrantRequest) (any, error) {
	id := r.PathValue("id")
	switch {
	case k.prefix == userKeys && w.Name != "" && w.Name != id:
		return nil, invalid("name: a user cannot be renamed")
	case k.prefix == tokenKeys && w.Password != "":
		return nil, invalid("password: a token has none")
	case k.prefix == s3Keys && w.Name+w.Password != "":
		return nil, invalid("an S3 key has no password, and cannot be renamed")
	case k.prefix == tokenKeys && w.Name != "":
		return nil, invalid("name: a token cannot be renamed")
	}
	changed, err := k.update(r, k.prefix+id, w)
	if err != nil {
		return nil, err
	}
	return k.show(r.Context(), changed)
}

func (a accessAPI) update(r *http.Request, key string,
	w wire.GrantRequest) (changed *credential, err error) {
	err = a.guard.registry.change(r.Context(), func(b *snapshot) ([]consensus.Op, error) {
		old := b.byKey[key]
		switch {
		case old == nil:
			return nil, noCredential(key)
		case old.Parent != "":
			return nil, refuse(http.StatusConflict,
				"%s has the scopes and quota of %s, and cannot be changed", old, &credential{key: old.Parent})
		}
		next := *old
		if err := next.apply(w, a.guard.now()); err != nil {
			return nil, err
		}
		changed = &next
		consensus.Describe(r.Context(), "change %s %q: %s, for %s, new password: %t", old, old.Name,
			next.Scopes, cmp.Or(w.For, old.Account), w.Password != "")
		if !next.Scopes.allows(Admin) {
			if err := a.mayLose(b, old, r); err != nil {
				return nil, err
			}
		}
		return b.joined(&next, w, a.guard.now())
	})
	return changed, err
}

func (k collection) remove(r *http.Request) (any, error) {
	key, absent := k.prefix+r.PathValue("id"), false
	err := k.guard.registry.change(r.Context(), func(b *snapshot) ([]consensus.Op, error) {
		c := b.byKey[key]
		if absent = c == nil; absent {
			// An earlier attempt may have removed it without a response. An empty change still waits until
			// all peers have applied the removal.
			consensus.Describe(r.Context(), "revoke nothing: %s", noCredential(key))
			return nil, k.refuseName(b, r.PathValue("id"))
		}
		consensus.Describe(r.Context(), "revoke %s", c)
		if err := k.mayLose(b, c, r); err != nil {
			return nil, err
		}
		ops := b.removed(c)
		for child, c := range b.byKey {
			if c.Parent == key && len(ops) < sweptAtOnce {
				ops = append(ops, consensus.DelValueOp(child))
			}
		}
		return ops, nil
	})
	if err == nil && absent {
		return nil, noCredential(key)
	}
	return nil, err
}

// refuseName returns an error with the IDs of the credentials that have a name, if there are any.
func (k collection) refuseName(b *snapshot, name string) error {
	var ids []string
	for key, c := range b.byKey {
		if id, ok := strings.CutPrefix(key, k.prefix); ok && c.Name == name {
			ids = append(ids, id)
		}
	}
	if len(ids) == 0 {
		return nil
	}
	slices.Sort(ids)
	return refuse(http.StatusNotFound, "%q is a name, not an ID; use %s", name,
		strings.Join(ids, " or "))
}

// mayLose refuses to remove the last credential with the scope admin, unless the request has force.
func (a accessAPI) mayLose(b *snapshot, c *credential, r *http.Request) error {
	if force, _ := strconv.ParseBool(r.URL.Query().Get("force")); force ||
		a.guard.terms.Load().admin != nil || c.Parent != "" {
		return nil
	}
	now := a.guard.now()
	if c.isS3() || !c.Scopes.allows(Admin) || c.expired(now) || b.admins(now, c.key) {
		return nil
	}
	return refuse(http.StatusConflict, "%s is the last credential with the scope admin; "+
		"create another one first, or use force=true to remove it", c)
}
