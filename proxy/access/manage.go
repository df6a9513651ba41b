package access

import (
	"cmp"
	"context"
	"net/http"
	"strconv"
	"strings"
	"time"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus"
)

const (
	// issuedFor is the lifetime of a token of POST /token.
	issuedFor = time.Hour
	// issuedMost is the largest number of such tokens per credential.
	issuedMost = 100
	// mostCredentials is the largest number of credentials.
	mostCredentials = 10_000
	// keptFor is the time for which expired credentials stay listed. It covers wrong clocks.
	keptFor = 24 * time.Hour
	// sweptAtOnce is the largest number of further credentials that one change removes.
	sweptAtOnce = 100
)

func (a accessAPI) makeToken(r *http.Request) (int, any, error) {
	var w wire.GrantRequest
	if err := decode(r, &w); err != nil {
		return 0, nil, err
	}
	if err := checkName(w.Name, tokenNames); err != nil {
		return 0, nil, err
	}
	if w.Password != "" {
		return 0, nil, refuse(http.StatusBadRequest, "password: a token has none")
	}
	c, secret := a.freshToken(r, w.Name)
	if err := c.apply(w, a.guard.now()); err != nil {
		return 0, nil, err
	}
	if err := a.add(r.Context(), c, w); err != nil {
		return 0, nil, err
	}
	s, err := a.show(r.Context(), c)
	s.Token = secret
	return http.StatusCreated, s, err
}

func (a accessAPI) freshToken(r *http.Request, name string) (*credential, string) {
	secret := newToken()
	hash := hashSecret(secret)
	return &credential{key: tokenKeys + idOf(hash), record: record{
		Name: name, Hash: hash, Created: a.stamp(), CreatedBy: IdentityOf(r.Context()).String(),
	}}, secret
}

func (a accessAPI) stamp() time.Time { return a.guard.now().UTC().Truncate(time.Millisecond) }

func (a accessAPI) makeUser(r *http.Request) (int, any, error) {
	var w wire.GrantRequest
	if err := decode(r, &w); err != nil {
		return 0, nil, err
	}
	if err := checkName(w.Name, "._-@"); err != nil {
		return 0, nil, err
	}
	if w.Password == "" {
		return 0, nil, refuse(http.StatusBadRequest, "password: must not be empty")
	}
	c := &credential{key: userKeys + w.Name, record: record{
		Name: w.Name, Created: a.stamp(), CreatedBy: IdentityOf(r.Context()).String(),
	}}
	if err := c.apply(w, a.guard.now()); err != nil {
		return 0, nil, err
	}
	if err := a.add(r.Context(), c, w); err != nil {
		return 0, nil, err
	}
	s, err := a.show(r.Context(), c)
	return http.StatusCreated, s, err
}

// add commits a new credential, which acts for the account that the request names.
func (a accessAPI) add(ctx context.Context, c *credential, w wire.GrantRequest) error {
	consensus.Describe(ctx, "create %s %q: %s", c, c.Name, strings.Join(c.scopeNames(), " and "))
	return a.guard.registry.change(ctx, func(b *snapshot) ([]consensus.Op, error) {
		terms := a.guard.terms.Load()
		first := !b.exists && terms.open && terms.admin == nil && len(a.guard.kubo) == 0
		switch {
		case b.byKey[c.key] != nil:
			return nil, refuse(http.StatusConflict, "%s already exists", c)
		case first && !c.isS3() && !c.Scopes.allows(Admin):
			return nil, refuse(http.StatusBadRequest, "scopes: the first credential must have admin, "+
				"because "+
				"otherwise nobody could create another")
		case len(b.byKey) >= mostCredentials:
			return nil, refuse(http.StatusInsufficientStorage, "the limit of %d credentials is reached",
				mostCredentials)
		}
		ops, err := b.joined(c, w, a.guard.now())
		return append(a.sweep(b), ops...), err
	})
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
func (a accessAPI) issue(r *http.Request) (int, any, error) {
	who := IdentityOf(r.Context())
	if who.credential == nil {
		return 0, nil, refuse(http.StatusForbidden, "only users and holders of a token can get "+
			"a token; this is %s", who)
	}
	secret, err := a.derive(r, who.credential, issuedFor)
	if err != nil {
		return 0, nil, err
	}
	return http.StatusOK, map[string]string{"token": secret}, nil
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
	c.Expires = a.stamp().Add(lasts)
	err = a.guard.registry.change(r.Context(), func(b *snapshot) ([]consensus.Op, error) {
		living := 0
		for _, other := range b.byKey {
			if other.Parent == parent.key && !other.expired(a.guard.now()) {
				living++
			}
		}
		if living >= issuedMost {
			f := refuse(http.StatusTooManyRequests, "%s already has %d tokens of this kind", parent, living)
			f.wait = issuedFor / issuedMost
			return nil, f
		}
		op, err := c.value()
		if err != nil {
			return nil, err
		}
		return append(a.sweep(b), op), nil
	})
	return secret, err
}

// change updates a credential with the fields that a request sets.
func (a accessAPI) change(below string) func(*http.Request) (int, any, error) {
	return func(r *http.Request) (int, any, error) {
		var w wire.GrantRequest
		if err := decode(r, &w); err != nil {
			return 0, nil, err
		}
		if err := checkChange(w, below, r.PathValue("id")); err != nil {
			return 0, nil, err
		}
		changed, err := a.changeTo(r, below, w)
		if err != nil {
			return 0, nil, err
		}
		s, err := a.show(r.Context(), changed)
		return http.StatusOK, s, err
	}
}

// checkChange refuses changes of immutable fields.
func checkChange(w wire.GrantRequest, below, id string) error {
	switch {
	case below == userKeys && w.Name != "" && w.Name != id:
		return refuse(http.StatusBadRequest, "name: a user cannot be renamed")
	case below == tokenKeys && w.Password != "":
		return refuse(http.StatusBadRequest, "password: a token has none")
	case below == s3Keys && w.Name+w.Password != "":
		return refuse(http.StatusBadRequest, "an S3 key has no password, and cannot be renamed")
	case below == tokenKeys && w.Name != "":
		return refuse(http.StatusBadRequest, "name: a token cannot be renamed")
	}
	return nil
}

func (a accessAPI) changeTo(r *http.Request, below string,
	w wire.GrantRequest) (changed *credential, err error) {
	id := r.PathValue("id")
	err = a.guard.registry.change(r.Context(), func(b *snapshot) ([]consensus.Op, error) {
		old := b.byKey[below+id]
		switch {
		case old == nil:
			return nil, noCredential(below, id)
		case old.Parent != "":
			return nil,
				refuse(http.StatusConflict, "%s has the scopes and quota of %s, and cannot be changed", old,
					&credential{key: old.Parent})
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

func (a accessAPI) remove(below string) func(*http.Request) (int, any, error) {
	return func(r *http.Request) (int, any, error) {
		key, absent := below+r.PathValue("id"), false
		consensus.Describe(r.Context(), "revoke %s", &credential{key: key})
		err := a.guard.registry.change(r.Context(), func(b *snapshot) ([]consensus.Op, error) {
			c := b.byKey[key]
			if absent = c == nil; absent {
				// An earlier attempt may have removed it without an answer. An empty change still waits until
				// all peers know.
				return nil, nil
			}
			if err := a.mayLose(b, c, r); err != nil {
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
		switch {
		case err != nil:
			return 0, nil, err
		case absent:
			return 0, nil, noCredential(below, r.PathValue("id"))
		}
		return http.StatusNoContent, nil, nil
	}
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
	return refuse(http.StatusConflict, "%s is the last credential with the scope admin; use "+
		"force=true "+
		"to remove it", c)
}
