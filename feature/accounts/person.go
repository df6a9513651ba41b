package accounts

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/proxy/access"
)

// personAccountPrefix is the ID prefix of the accounts of people.
const personAccountPrefix = KindOIDC + " "

// person is somebody who signs in with OpenID Connect. The subject, which is the provider's ID for
// the person, is unique only within its issuer.
type person struct {
	issuer, subject, name string
	scopes                access.Scopes
}

// personOf returns the person whom the claims describe. A person in no configured group gets no
// scopes. personOf fails if the groups claim is withheld or malformed.
func (p *provider) personOf(sent claims) (who person, err error) {
	subject := sent.subject
	invisible := func(c rune) bool { return c <= ' ' || c > '~' }
	if subject == "" || len(subject) > 255 || strings.ContainsFunc(subject, invisible) {
		return who, refuse(http.StatusBadGateway, "the provider's subject %s is not 1 to 255 visible "+
			"ASCII characters", quote(subject, maxShownValue))
	}
	who = person{issuer: p.Issuer, subject: subject, name: subject}
	for _, claim := range []string{"email", "preferred_username", "name"} {
		name, _ := sent.get(claim).(string)
		if checkName(name, tokenNameChars) == nil && !sent.unverified(name) {
			who.name = name
			break
		}
	}
	value := sent.get(p.GroupsClaim)
	groups, ok := groupsIn(value)
	if marker := sent.overageMarker(p.GroupsClaim); marker != "" {
		return who, p.groupsWithheld(who, marker)
	} else if !ok {
		return who, p.notGroups(who, value)
	}
	for _, group := range groups {
		if !sent.unverified(group) {
			who.scopes |= p.Groups[group]
		}
	}
	return who, nil
}

// personID returns the ID of a person's credential and account. Normally the ID is the OpenID
// Connect subject. If a person of another issuer already has that ID, it is "ISSUER-HASH SUBJECT".
// Subjects have no spaces, so the two forms never collide.
func (s *snapshot) personID(who person) string {
	qualified := idOf(hashSecret(who.issuer)) + " " + who.subject
	plain := s.accounts[personAccountPrefix+who.subject]
	taken := plain != nil && plain.Issuer != "" && plain.Issuer != who.issuer
	if taken || s.accounts[personAccountPrefix+qualified] != nil {
		return qualified
	}
	return who.subject
}

// admitPerson stores the credential of a person, with the scopes of the current groups.
func (g *Guard) admitPerson(ctx context.Context, who person) (*credential, error) {
	now := g.now().UTC().Truncate(time.Millisecond)
	c := new(credential)
	err := g.registry.change(ctx, func(e *edit) error {
		id := e.personID(who)
		*c = credential{key: personKeys + id, Created: now, CreatedBy: personAccountPrefix + id}
		if old := e.byKey[c.key]; old != nil {
			*c = *old
		}
		c.Name, c.Scopes, c.Expires = who.name, who.scopes, now.Add(sessionLifetime)
		c.issuer = who.issuer
		return e.store(c, api.GrantRequest{}, now)
	})
	return c, err
}

// refusePerson ends the sessions and tokens of a person who is in no configured group, and returns
// the refusal. It keeps the person's credential without scopes, because a cluster without any
// credential may be open to everybody.
func (g *Guard) refusePerson(ctx context.Context, who person, refused *refusal) error {
	action := new(authz.Action)
	err := g.registry.change(authz.WithAction(ctx, action), func(e *edit) error {
		old := e.byKey[personKeys+e.personID(who)]
		if old == nil || old.Scopes == 0 {
			return refused
		}
		action.Credential, action.What = old.String(), "end all sessions: in no group"
		ended := *old
		ended.Scopes, ended.Expires = 0, g.now().UTC()
		// A new hash invalidates the person's sessions for good, even after a later sign-in.
		ended.Hash = hashSecret(newToken())
		e.put(ended.key, &ended)
		return nil
	})
	if err != nil {
		return err
	}
	return refused
}

// withoutIssuer returns the accounts of people that release 0.3 has stored without an issuer.
func (s *snapshot) withoutIssuer() []*account {
	return s.accountsWhere(func(a *account) bool {
		return strings.HasPrefix(a.id, personAccountPrefix) && a.Issuer == "" &&
			!s.unreadable[accountKeys+a.id]
	})
}

var errAllHaveIssuer = errors.New("all accounts have an issuer")

// assignIssuer stores this peer's OpenID Connect issuer in accounts of people that have none, one
// batch per call. It does not wait for those people to sign in, because the configured provider may
// change before they do.
func (r *Registry) assignIssuer(ctx context.Context) error {
	issuer := r.issuer.Load()
	if issuer == nil || *issuer == "" || len(r.cached().withoutIssuer()) == 0 {
		return nil
	}
	action := &authz.Action{Source: authz.Source{Credential: KindSettings},
		What: "assign the accounts of people to the issuer " + *issuer}
	err := r.change(authz.WithAction(ctx, action), func(e *edit) error {
		unbound := e.withoutIssuer()
		if len(unbound) == 0 {
			return errAllHaveIssuer
		}
		for _, old := range unbound[:min(len(unbound), sweepBatch)] {
			next := *old
			next.Issuer = *issuer
			e.storeAccount(old, &next)
		}
		return nil
	})
	// Another peer has already given all accounts an issuer.
	if errors.Is(err, errAllHaveIssuer) {
		return nil
	}
	return err
}
