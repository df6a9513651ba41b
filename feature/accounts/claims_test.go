package accounts

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"unicode"

	"github.com/underlay/underlay/proxy/access"
	"github.com/underlay/underlay/test/fuzztest"
	"github.com/underlay/underlay/test/testkit/oidctest"
)

// maxRefusal bounds the text of a refusal: two lists, in which each byte may need an escape.
const maxRefusal = 2*maxShownValues*(4*maxShownValue+10) + 1000

// outcome is the effect of a sign-in on a person who already has a session.
type outcome string

const (
	admitted outcome = "admitted"
	removed  outcome = "refused, and the session ends"
	unknown  outcome = "refused, and nothing changes"
)

// signInAgain signs in a member of ops, and again after a change. It returns the outcome, and the
// refusal if there is one.
func signInAgain(t *testing.T, claim string, change func(*oidctest.Provider)) (outcome, string) {
	t.Helper()
	p, r := newIDP(t), newRigs(t, 1, nil)[0]
	groups := map[string]access.Scopes{"ops": access.Admin, "/admins": access.Admin,
		"ann@example.org": access.Admin}
	r.useProvider(p, claim, groups)
	p.Claims = oidctest.Claims{"sub": "1", claim: "ops"}
	session, _ := r.logIn()
	before := r.registry.cached().byKey[personKeys+"1"].Expires
	p.Claims = oidctest.Claims{"sub": "1"}
	change(p)
	_, set, err := r.guard.FinishLogin(r.beginLogin())
	if err == nil {
		return admitted, ""
	}
	if set != nil || !strings.Contains(r.log.String(), fmt.Sprintf("error=%q", err)) {
		t.Errorf("refused with %v and the cookie %v; the log has %s", err, set, r.log)
	}
	if len(err.Error()) > maxRefusal || strings.Contains(err.Error(), `"/admins"`) {
		t.Errorf("the refusal is too long, or names a configured group: %v", err)
	}
	if r.browse("DELETE", "/peers/x", session).Code != passed {
		return removed, err.Error()
	}
	if after := r.registry.cached().byKey[personKeys+"1"].Expires; !after.Equal(before) {
		t.Errorf("the refusal has moved the expiry from %s to %s", before, after)
	}
	return unknown, err.Error()
}

func TestShapesOfClaims(t *testing.T) {
	const ann, elsewhere = `"email": "ann@example.org"`,
		`{"_claim_names": {"groups": "s"}, "_claim_sources": {"s": {"endpoint": "https://a.invalid"}}}`
	for name, c := range map[string]struct {
		claim, token, info string
		want               outcome
		says               string
	}{
		"a list":        {"groups", `{"groups": ["x", "ops"]}`, `{}`, admitted, ""},
		"a string":      {"groups", `{"groups": "ops"}`, `{}`, admitted, ""},
		"two in one":    {"groups", `{"groups": "x ops"}`, `{}`, removed, `has "x ops"`},
		"in UserInfo":   {"groups", `{}`, `{"groups": ["ops"]}`, admitted, ""},
		"null":          {"groups", `{"groups": null}`, `{"groups": "ops"}`, admitted, ""},
		"token decides": {"groups", `{"groups": []}`, `{"groups": "ops"}`, removed, "is empty"},
		"nested":        {"a.roles", `{"a": {"roles": ["ops"]}}`, `{}`, admitted, ""},
		"nested in UserInfo": {"a.b.roles", `{"a": {"c": 1}}`, `{"a": {"b": {"roles": ["ops"]}}}`,
			admitted, ""},
		"a client ID with dots": {"a.my.app.roles", `{"a": {"my.app": {"roles": ["ops"]}}}`, `{}`,
			admitted, ""},
		"roles of another client": {"a.my.roles", `{"a": {"other": {"roles": ["ops"]}}}`, `{}`, removed,
			`The ID token has "a.other.roles", "aud"`},
		"a URL":       {"https://a.org/g", `{"https://a.org/g": ["ops"]}`, `{}`, admitted, ""},
		"below a URL": {"https://a.org/c.g", `{"https://a.org/c": {"g": "ops"}}`, `{}`, admitted, ""},
		"the exact name decides": {"a.b", `{"a.b": ["x"], "a": {"b": ["ops"]}}`, `{}`, removed,
			`has "x"`},
		"a path": {"groups", `{"groups": ["/admins"]}`, `{}`, admitted, ""},
		"other paths": {"groups", `{"groups": ["/other/admins", "/admins/x", "admins", "/ops"]}`, `{}`,
			removed, `has "/other/admins", "/admins/x", "admins", "/ops". An administrator can add`},
		"no claim": {"groups", `{"roles": ["ops"]}`, `{"locale": "en"}`, removed,
			`no claim "groups" for the scopes "openid", "profile", "email". The ID token has "aud", ` +
				`"exp", "iat", "iss", "nonce", "roles", "sub". UserInfo has "locale", "sub"`},
		"overage":             {"groups", elsewhere, `{}`, unknown, `"_claim_names" instead of`},
		"overage in UserInfo": {"groups", `{}`, elsewhere, unknown, `"_claim_names" instead of`},
		"hasgroups":           {"groups", `{"hasgroups": true}`, `{}`, unknown, `"hasgroups" instead`},
		"overage, but no role": {"roles", elsewhere, `{}`,
			removed, `no claim "roles"`},
		"an object": {"a", `{"a": {"roles": ["ops"]}}`, `{}`, unknown, `is "{\"roles\":[\"ops\"]}"`},
		"objects":   {"groups", `{"groups": [{"name": "ops"}]}`, `{}`, unknown, "a list of names"},
		"a number":  {"groups", `{"groups": 7}`, `{}`, unknown, `is "7"`},
		"invisible characters": {"groups", `{"groups": ["a\nb\u202e\u001b"]}`, `{}`, removed,
			`"a\nb\u202e\x1b"`},
		"many groups": {"groups", `{"groups": [` + strings.Repeat(`"`+strings.Repeat("g", 999)+`",`,
			99) + `"x"]}`, `{}`, removed, `g"... and 70 more`},
		"verified in UserInfo": {"email", `{` + ann + `}`, `{"email_verified": true}`, admitted, ""},
		"unverified in UserInfo": {"email", `{` + ann + `}`, `{"email_verified": false}`, removed,
			"has not verified your address"},
		"unverified in the token": {"a.b", `{"email_verified": false, ` + ann + `}`,
			`{"a": {"b": ["ann@example.org"]}}`, removed, "has not verified your address"},
		"UserInfo of somebody else": {"groups", `{}`, `{"sub": "2", "groups": "ops"}`, unknown,
			`the subject \"2\" instead of \"1\"`},
		"UserInfo of nobody": {"groups", `{}`, `{"sub": null, "groups": "ops"}`, unknown, "instead of"},
	} {
		t.Run(name, func(t *testing.T) {
			got, text := signInAgain(t, c.claim, func(p *oidctest.Provider) {
				if json.Unmarshal([]byte(c.token), &p.Claims) != nil ||
					json.Unmarshal([]byte(c.info), &p.Info) != nil {
					t.Fatal("the row has invalid JSON")
				}
			})
			if got != c.want || !strings.Contains(text, c.says) {
				t.Errorf("%s: %s\nwant %s: %s", got, text, c.want, c.says)
			}
		})
	}
}

// A failed UserInfo request neither admits a person nor ends their sessions.
func TestUserInfoResponses(t *testing.T) {
	respond := func(status int, header, value, body string) func(*oidctest.Provider) {
		return func(p *oidctest.Provider) {
			p.UserInfo = func(w http.ResponseWriter, _ *http.Request) {
				w.Header().Set(header, value)
				w.WriteHeader(status)
				_, _ = io.WriteString(w, body)
			}
		}
	}
	signed := func(signer *oidctest.Provider, claim, value string) func(*oidctest.Provider) {
		return func(p *oidctest.Provider) {
			info := oidctest.Claims{"iss": p.Issuer, "aud": p.ClientID, "sub": "1", "groups": "ops"}
			info[claim] = value
			token := p.Sign(info)
			if signer != nil {
				token = signer.Sign(info)
			}
			respond(200, "Content-Type", "application/jwt; charset=utf-8", token)(p)
		}
	}
	for name, c := range map[string]struct {
		change func(*oidctest.Provider)
		says   string // empty: admitted
	}{
		"signed":                    {signed(nil, "name", "Ann"), ""},
		"signed with another key":   {signed(newIDP(t), "name", "Ann"), "signature"},
		"signed for another client": {signed(nil, "aud", "other"), "audience"},
		"signed by another issuer":  {signed(nil, "iss", "https://b.example"), "different provider"},
		"signed for somebody else":  {signed(nil, "sub", "2"), "instead of"},
		"an error in the header": {respond(403, "WWW-Authenticate", `Bearer error="insufficient_scope"`,
			""), "insufficient_scope"},
		"a rate limit": {respond(429, "Retry-After", "1", strings.Repeat("slow down ", 9999)), "429"},
		"a web page":   {respond(200, "Content-Type", "text/html", "<html>"), "invalid character"},
		"null":         {respond(200, "Content-Type", "application/json", "null"), "instead of"},
		"too large": {respond(200, "Content-Type", "application/json", `{"sub": "1", "groups": "ops"}`+
			strings.Repeat(" ", maxUserInfo)), "larger than"},
		"cut off": {respond(200, "Content-Length", "99", `{"sub": "1", "groups": "ops"}`), "EOF"},
		"not needed": {func(p *oidctest.Provider) {
			p.Claims["groups"] = "ops"
			respond(500, "Retry-After", "1", "")(p)
		}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			want := unknown
			if c.says == "" {
				want = admitted
			}
			got, text := signInAgain(t, "groups", c.change)
			if got != want || !strings.Contains(text, c.says) {
				t.Errorf("%s: %s\nwant %s: %s", got, text, want, c.says)
			}
		})
	}
}

// FuzzClaims checks that only a configured group grants scopes, and that refusals are fit to show.
func FuzzClaims(f *testing.F) {
	fuzztest.Add(f, `{"a": {"b.c": ["ops"]}}`, `{"email": "ops", "email_verified": false}`)
	fuzztest.Add(f, `{"_claim_names": {"a": "src1"}}`, `{"a.b": {"c": [1, {}, "\u202e"]}}`)
	fuzztest.Add(f, `{"\n": {"": {"x": {"y": 1}}}}`, `{"email_verified": {}}`)
	p := newProvider(OIDC{Issuer: "https://a.example", GroupsClaim: "a.b.c",
		Groups: map[string]access.Scopes{"ops": access.Admin}})
	f.Fuzz(func(t *testing.T, token, info string) {
		sent := claims{subject: "1"}
		if json.Unmarshal([]byte(token), &sent.token) != nil ||
			json.Unmarshal([]byte(info), &sent.info) != nil {
			return
		}
		who, err := p.personOf(sent)
		if who.scopes != 0 {
			if all, _ := json.Marshal(sent.sources()); !strings.Contains(string(all), `"ops"`) {
				t.Errorf("%s has the scopes %s", all, who.scopes)
			}
			return
		}
		if err == nil {
			err = p.noGroup(who, sent, login{})
		}
		hidden := func(c rune) bool { return !unicode.IsPrint(c) }
		if text := err.Error(); len(text) > maxRefusal || strings.ContainsFunc(text, hidden) {
			t.Errorf("the refusal is %q", text)
		}
	})
}

// Some providers repeat a credential in their error. Neither the page nor the log may show it.
func TestRefusalsHideCredentials(t *testing.T) {
	for name, change := range map[string]func(*oidctest.Provider){
		"the client's secret": func(p *oidctest.Provider) {
			p.TokenError = oidctest.Claims{"error": "server_error",
				"error_description": "bad " + oidctest.Secret}
		},
		"the access token": func(p *oidctest.Provider) {
			p.UserInfo = func(w http.ResponseWriter, r *http.Request) {
				http.Error(w, "bad "+strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer "),
					http.StatusUnauthorized)
			}
		},
	} {
		if _, text := signInAgain(t, "groups", change); !strings.Contains(text, "bad [hidden]") {
			t.Errorf("%s: got %s", name, text)
		}
	}
}
