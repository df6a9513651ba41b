package accounts

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/proxy/access"
)

const (
	// issuedLifetime is the lifetime of a token that POST /token issues.
	issuedLifetime = time.Hour
	// maxIssued is the maximum number of unexpired issued tokens per parent credential.
	maxIssued      = 100
	maxCredentials = 10_000
	// expiredRetention is how long expired credentials stay listed. It allows for clock skew.
	expiredRetention = 24 * time.Hour
	// sweepBatch limits how many records one change removes as cleanup.
	sweepBatch = 100
)

func (g *Guard) makeToken(r *http.Request, w api.GrantRequest) (any, error) {
	if err := checkName(w.Name, tokenNameChars); err != nil {
		return nil, err
	}
	if w.Password != "" {
		return nil, invalid("password: a token has none")
	}
	c, secret := g.mintToken(r, w.Name)
	c.NoFiles = true // unless the request has the option files
	s, err := g.add(r.Context(), c, w)
	s.Token = secret
	return s, err
}

func (g *Guard) makeUser(r *http.Request, w api.GrantRequest) (any, error) {
	if err := checkName(w.Name, "._-@"); err != nil {
		return nil, err
	}
	if w.Password == "" {
		return nil, invalid("password: must not be empty")
	}
	return g.add(r.Context(), g.newCredential(r, userKeys+w.Name, w.Name), w)
}

// newCredential returns a new credential, created by the caller of a request.
func (g *Guard) newCredential(r *http.Request, key, name string) *credential {
	return &credential{key: key, Name: name, Created: g.now().UTC().Truncate(time.Millisecond),
		CreatedBy: IdentityOf(r.Context()).String()}
}

func (g *Guard) mintToken(r *http.Request, name string) (c *credential, secret string) {
	secret = newToken()
	hash := hashSecret(secret)
	c = g.newCredential(r, tokenKeys+idOf(hash), name)
	c.Hash = hash
	return c, secret
}

// add completes a new credential from a request, commits it, and describes it.
func (g *Guard) add(ctx context.Context, c *credential, w api.GrantRequest) (api.Grant, error) {
	if err := c.apply(w, g.now(), g.passwords); err != nil {
		return api.Grant{}, err
	}
	authz.Describe(ctx, "create %s %q: %s%s%s", c, c.Name, strings.Join(c.scopeNames(), " and "),
		c.s3Options, describeFiles(w))
	var stored *credential
	err := g.registry.change(ctx, func(e *edit) error {
		settings := g.settings.Load()
		first := !e.exists && settings.open && settings.admin == nil && len(g.kuboUsers()) == 0
		switch {
		case e.byKey[c.key] != nil:
			return refuse(http.StatusConflict, "%s already exists", c)
		case first && !c.isS3() && !c.Scopes.Allows(access.Admin):
			return invalid("scopes: the first credential must have admin, because otherwise " +
				"nobody could create another")
		}
		if w.For == "" {
			if err := g.checkRenewal(ctx, e.snapshot, c); err != nil {
				return err
			}
		}
		e.sweep(g.now())
		// store fills in the account, which a retry after a conflict must choose again.
		stored = new(*c)
		return cmp.Or(e.store(stored, w, g.now()), g.checkWithdrawal(ctx, nil, stored, w))
	})
	if err != nil {
		return api.Grant{}, err
	}
	return g.show(ctx, stored)
}

// issue serves IPFS Cluster's POST /token: it creates a short-lived token for the caller.
func (g *Guard) issue(r *http.Request) (any, error) {
	who := IdentityOf(r.Context())
	if who.credential == nil {
		return nil, refuse(http.StatusForbidden, "only users and holders of a token can get "+
			"a token; this is %s", who)
	}
	authz.Describe(r.Context(), "issue a short-lived token")
	secret, err := g.issueToken(r, who.credential, issuedLifetime)
	return map[string]string{"token": secret}, err
}

// issueToken creates an issued token for a parent credential. The token is valid for the given
// duration, or until the parent expires or is revoked.
func (g *Guard) issueToken(r *http.Request, parent *credential,
	lasts time.Duration) (secret string, err error) {
	for parent.Parent != "" {
		root := g.registry.cached().byKey[parent.Parent]
		if root == nil {
			return "", refuse(http.StatusUnauthorized, "%s was revoked", parent)
		}
		parent = root
	}
	c, secret := g.mintToken(r, "of "+parent.String())
	c.Scopes, c.Parent, c.ParentHash = parent.Scopes, parent.key, parent.Hash
	c.Expires = c.Created.Add(lasts)
	err = g.registry.change(r.Context(), func(e *edit) error {
		living := 0
		for _, other := range e.byKey {
			if other.Parent == parent.key && !other.expired(g.now()) {
				living++
			}
		}
		if living >= maxIssued {
			f := refuse(http.StatusTooManyRequests, "%s already has %d tokens of this kind", parent, living)
			f.wait = issuedLifetime / maxIssued
			return f
		}
		e.sweep(g.now())
		e.put(c.key, c)
		return nil
	})
	return secret, err
}

// change updates a credential with the fields that a request sets. Some fields are immutable.
func (coll collection) change(r *http.Request, w api.GrantRequest) (any, error) {
	id := r.PathValue("id")
	switch {
	case coll.prefix == userKeys && w.Name != "" && w.Name != id:
		return nil, invalid("name: a user cannot be renamed")
	case coll.prefix == tokenKeys && w.Password != "":
		return nil, invalid("password: a token has none")
	case coll.prefix == s3Keys && w.Name+w.Password != "":
		return nil, invalid("an S3 key has no password, and cannot be renamed")
	case coll.prefix == tokenKeys && w.Name != "":
		return nil, invalid("name: a token cannot be renamed")
	}
	changed, err := coll.update(r, coll.prefix+id, w)
	if err != nil {
		return nil, err
	}
	return coll.show(r.Context(), changed)
}

func (g *Guard) update(r *http.Request, key string,
	w api.GrantRequest) (changed *credential, err error) {
	err = g.registry.change(r.Context(), func(e *edit) error {
		old := e.byKey[key]
		switch {
		case old == nil:
			return noCredential(key)
		case old.Parent != "":
			return refuse(http.StatusConflict,
				"%s has the scopes and quota of %s, and cannot be changed", old, &credential{key: old.Parent})
		}
		next := *old
		if err := next.apply(w, g.now(), g.passwords); err != nil {
			return err
		}
		changed = &next
		authz.Describe(r.Context(), "change %s %q: %s%s%s, for %s, new password: %t", old, old.Name,
			next.Scopes, next.s3Options, describeFiles(w), cmp.Or(w.For, old.Account), w.Password != "")
		if !next.canReplaceAdmin(old, g.now()) {
			if err := g.checkLastAdmin(e.snapshot, old, r); err != nil {
				return err
			}
		}
		return cmp.Or(e.store(&next, w, g.now()), g.checkWithdrawal(r.Context(), old, &next, w))
	})
	return changed, err
}

func (coll collection) remove(r *http.Request) (any, error) {
	key, absent := coll.prefix+r.PathValue("id"), false
	err := coll.registry.change(r.Context(), func(e *edit) error {
		c := e.byKey[key]
		if e.unreadable[key] {
			authz.Describe(r.Context(), "revoke the unreadable %s", &credential{key: key})
			e.delete(key)
			return nil
		}
		absent = c == nil
		if absent {
			// An earlier request may have removed the credential and lost its response. Commit an empty
			// change anyway, to wait until all peers have applied that removal.
			authz.Describe(r.Context(), "revoke nothing: %s", noCredential(key))
			return coll.refuseName(e.snapshot, r.PathValue("id"))
		}
		authz.Describe(r.Context(), "revoke %s", c)
		if err := coll.checkLastAdmin(e.snapshot, c, r); err != nil {
			return err
		}
		e.remove(c)
		for _, child := range e.byKey {
			if child.Parent == key && len(e.ops) < sweepBatch {
				e.delete(child.key)
			}
		}
		return nil
	})
	if err == nil && absent {
		return nil, noCredential(key)
	}
	return nil, err
}

// refuseName handles a name that was given in place of an ID. If credentials have that name, it
// returns an error that lists their IDs.
func (coll collection) refuseName(s *snapshot, name string) error {
	var ids []string
	for key, c := range s.byKey {
		if id, ok := strings.CutPrefix(key, coll.prefix); ok && c.Name == name {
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

// checkLastAdmin refuses to revoke or weaken the last admin credential. The exceptions are: another
// admin credential lasts at least as long, an admin token is configured, or the request has
// force=true.
func (g *Guard) checkLastAdmin(s *snapshot, c *credential, r *http.Request) error {
	force, _ := strconv.ParseBool(r.URL.Query().Get("force")) // a missing or invalid value means false
	now := g.now()
	if force || g.settings.Load().admin != nil || !c.isAdmin(now) {
		return nil
	}
	advice := "create another one first"
	for _, other := range s.byKey {
		switch {
		case other.key == c.key:
		case other.canReplaceAdmin(c, now):
			return nil
		case other.isAdmin(now):
			advice = "the others expire before it, so create one that lasts as long first"
		}
	}
	f := refuse(http.StatusConflict, "%s is the last credential with the scope admin; %s%s", c,
		advice, ForceAdvice)
	f.code = api.CodeNeedsForce
	return f
}

// ForceAdvice ends the message of each refusal of this package that force=true overrides.
const ForceAdvice = ", or use force=true to go ahead"
