package accounts

import (
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/proxy/access"
	"github.com/underlay/underlay/test/testkit"
	"github.com/underlay/underlay/test/testkit/oidctest"
)

// useProvider gives the peer other settings, as a restart does.
func (r *rig) useProvider(p *oidctest.Provider, groupsClaim string,
	groups map[string]access.Scopes) {
	r.guard = newGuard(r.t, r.registry, Options{Settings: Settings{Open: true}, Logger: r.guard.logger,
		OIDC: OIDC{Issuer: p.Issuer, ClientID: "underlay", ClientSecret: oidctest.Secret,
			GroupsClaim: groupsClaim, Groups: groups}})
	r.handler = r.guard.Wrap(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(passed)
	}), Private)
}

// logIn signs in the person whom the provider describes.
func (r *rig) logIn() (*http.Cookie, api.Self) {
	r.t.Helper()
	_, session, err := r.guard.FinishLogin(r.beginLogin())
	testkit.Must(r.t, err)
	var self api.Self
	r.decode(r.browse("GET", "/access/self", session).Body.String(), &self)
	return session, self
}

func (r *rig) decode(text string, into any) {
	r.t.Helper()
	if err := json.Unmarshal([]byte(text), into); err != nil {
		r.t.Fatalf("%s: %v", text, err)
	}
}

// A sign-in without a group ends the person's sessions and tokens on all peers, for good.
func TestRemovalFromAllGroups(t *testing.T) {
	p, rigs := loginRigs(t)
	for name, groups := range map[string]any{"no group": []string{}, "no claim": nil,
		"only unknown groups": []string{"others"}} {
		p.Claims["groups"] = "ops"
		session, before := rigs[0].logIn()
		var issued struct{ Token string }
		rigs[0].decode(rigs[0].browse("POST", "/token", session).Body.String(), &issued)
		ended := func(when string) {
			for _, got := range []int{rigs[1].browse("GET", "/pins", session).Code,
				rigs[1].send("GET", "/pins", issued.Token, "").Code} {
				if got != http.StatusUnauthorized {
					t.Errorf("%s, %s: status %d", name, when, got)
				}
			}
		}
		p.Claims["groups"] = groups
		if _, _, err := rigs[0].guard.FinishLogin(rigs[0].beginLogin()); err == nil {
			t.Fatalf("%s: signed in", name)
		}
		ended("after the refusal")
		p.Claims["groups"] = "ops"
		if _, after := rigs[0].logIn(); after.Account != before.Account {
			t.Errorf("%s: returns as %q, was %q", name, after.Account, before.Account)
		}
		ended("after the return to the group")
	}
}

// The refusal of the only person with a credential does not open the cluster to everybody.
func TestRemovalOfTheOnlyPerson(t *testing.T) {
	p, r := newIDP(t), newRigs(t, 1, nil)[0]
	r.useProvider(p, "groups", map[string]access.Scopes{"ops": access.Admin})
	p.Claims = map[string]any{"sub": "1", "groups": "ops"}
	session, _ := r.logIn()
	r.inSession(session, r.signOut)
	p.Claims["groups"] = nil
	if _, _, err := r.guard.FinishLogin(r.beginLogin()); err == nil {
		t.Fatal("signed in")
	}
	r.want(http.StatusUnauthorized, "GET", "/pins", "", "")
}

// Each issuer's subject has its own account, and finds it again after changes of the provider.
func TestSubjectsOfSeveralIssuers(t *testing.T) {
	const credential = `{"name":"ann@example.org","scopes":["pin"],"account":"oidc 7"}`
	for name, stored := range map[string]map[string]string{
		"a new account":              nil,
		"an earlier account":         {accountKeys + "oidc 7": `{"name":"ann@example.org"}`},
		"only an earlier credential": {personKeys + "7": credential},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRigs(t, 1, nil)[0]
			r.token("", `"admin"`)
			providers := []*oidctest.Provider{newIDP(t), newIDP(t), newIDP(t)}
			accountAt := func(i int) string {
				providers[i].Claims = map[string]any{"sub": "7", "groups": "staff"}
				r.useProvider(providers[i], "groups", map[string]access.Scopes{"staff": access.Pin})
				_, self := r.logIn()
				return self.Account
			}
			if stored == nil {
				accountAt(0)
			} else { // nobody signs in before the provider changes
				r.storeRaw(stored)
				r.useProvider(providers[0], "groups", nil)
				r.awaitValue(accountKeys+"oidc 7", providers[0].Issuer)
			}
			second, third := accountAt(1), accountAt(2)
			if second == "oidc 7" || third == "oidc 7" || second == third {
				t.Errorf("the later issuers have the accounts %q and %q", second, third)
			}
			for i, want := range []string{"oidc 7", second, third} {
				if got := accountAt(i); got != want {
					t.Errorf("issuer %d has the account %q, want %q", i, got, want)
				}
			}
		})
	}
}

// storeRaw commits records, which are JSON objects by key.
func (r *rig) storeRaw(records map[string]string) {
	r.t.Helper()
	if err := r.registry.change(authz.AsOperator(r.t.Context()), func(e *edit) error {
		for key, text := range records {
			e.put(key, json.RawMessage(text))
		}
		return nil
	}); err != nil {
		r.t.Fatal(err)
	}
}

// awaitValue waits until the replicated value of a key contains a text.
func (r *rig) awaitValue(key, text string) {
	r.t.Helper()
	testkit.Eventually(r.t, time.Minute, key+" has "+text, func() bool {
		all, err := r.values.Values(r.t.Context(), key)
		return err == nil && len(all) == 1 && strings.Contains(string(all[0].Data), text)
	})
}

// A record that this build cannot read is not free for somebody else. It can be removed.
func TestUnreadableRecordsAreTaken(t *testing.T) {
	p, r := newIDP(t), newRigs(t, 1, nil)[0]
	_, admin := r.token("", `"admin"`)
	if err := r.registry.change(authz.AsOperator(t.Context()), func(e *edit) error {
		for _, key := range []string{accountKeys + "oidc 7", personKeys + "8", userKeys + "ann",
			accountKeys + "user ben"} {
			e.ops = append(e.ops, pinset.SetValueOp(key, []byte("\xffof a later release")))
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	r.useProvider(p, "groups", map[string]access.Scopes{"staff": access.Pin})
	for _, subject := range []string{"7", "8"} {
		p.Claims = map[string]any{"sub": subject, "groups": "staff"}
		if _, _, err := r.guard.FinishLogin(r.beginLogin()); err == nil {
			t.Errorf("subject %s has signed in", subject)
		}
	}
	const rest = `", "password": "a long password", "scopes": ["read"]}`
	r.want(http.StatusConflict, "POST", "/access/users", admin, `{"name": "ann`+rest)
	r.want(http.StatusConflict, "POST", "/access/users", admin, `{"name": "ben`+rest)
	r.want(http.StatusNoContent, "DELETE", "/access/users/ann", admin, "")
	r.want(http.StatusCreated, "POST", "/access/users", admin, `{"name": "ann`+rest)
}

// An address that the provider calls unverified neither names a person nor grants a scope.
func TestUnverifiedAddress(t *testing.T) {
	const address = "boss@example.org"
	p, r := newIDP(t), newRigs(t, 1, nil)[0]
	r.token("", `"admin"`)
	for _, c := range []struct {
		verified any
		trusted  bool
	}{{true, true}, {"true", true}, {nil, true}, {false, false}, {"false", false}, {0, false}} {
		p.Claims = map[string]any{"sub": "1", "groups": "staff", "email": address,
			"preferred_username": strings.ToUpper(address), "name": "Eve", "email_verified": c.verified}
		r.useProvider(p, "groups", map[string]access.Scopes{"staff": access.Read})
		if _, self := r.logIn(); strings.EqualFold(self.Name, address) != c.trusted {
			t.Errorf("email_verified %#v: the name is %q", c.verified, self.Name)
		}
		r.useProvider(p, "email", map[string]access.Scopes{address: access.Admin})
		if _, _, err := r.guard.FinishLogin(r.beginLogin()); (err == nil) != c.trusted {
			t.Errorf("email_verified %#v, scopes by address: %v", c.verified, err)
		}
	}
}

// Colleagues read the address of a person who signs in through a provider, never the subject.
func TestDirectoryNamesAPerson(t *testing.T) {
	p, r := newIDP(t), newRigs(t, 1, nil)[0]
	r.token("", `"admin"`)
	p.Claims = map[string]any{"sub": "4f2a", "groups": "staff", "email": "anna@example.org"}
	r.useProvider(p, "groups", map[string]access.Scopes{"staff": access.Read})
	session, _ := r.logIn()
	var all []api.AccountName
	r.decode(r.browse("GET", "/access/directory", session).Body.String(), &all)
	if !slices.Contains(all, api.AccountName{ID: "oidc 4f2a", Name: "anna@example.org"}) {
		t.Errorf("the directory is %+v", all)
	}
}
