package oidctest

import (
	"maps"
	"slices"
)

// Person is an entry of a provider's directory.
type Person struct {
	Subject, Email string
	Unverified     bool     // the address
	Groups         []string // or roles, in the provider's spelling
	Domain         string   // of a Google Workspace
}

// Product is the documented behavior of a provider, set up as in docs/operate/sign-in.md. The zero
// Product accepts all scopes, and sends only the claims that a test adds.
type Product struct {
	Listed   []string // the scopes in the discovery document
	Accepted []string // nil: all scopes
	// ScopeError is the error code for other scopes. Without one, the provider shows its own page.
	ScopeError string
	// Describe adds the claims for some scopes to the ID token and to the UserInfo response.
	Describe func(who Person, scopes []string, id, info Claims)
}

func (p Product) rejects(scope string) bool {
	return p.Accepted != nil && !slices.Contains(p.Accepted, scope)
}

func standardScopes(more ...string) []string {
	return append([]string{"openid", "profile", "email"}, more...)
}

// addEmail adds the claims of the scope email.
func addEmail(who Person, scopes []string, to Claims) {
	if slices.Contains(scopes, "email") {
		to["email"], to["email_verified"] = who.Email, !who.Unverified
	}
}

// addGroups omits an empty list, as most products do.
func addGroups(who Person, claim string, to Claims) {
	if len(who.Groups) > 0 {
		to[claim] = who.Groups
	}
}

// Dex sends the groups only for the scope groups.
// https://dexidp.io/docs/configuration/custom-scopes-claims-clients/
func Dex() Product {
	scopes := standardScopes("groups", "offline_access")
	return Product{Listed: scopes, Accepted: scopes, ScopeError: "invalid_scope",
		Describe: func(who Person, scopes []string, id, info Claims) {
			addEmail(who, scopes, id)
			if slices.Contains(scopes, "groups") {
				addGroups(who, "groups", id)
			}
			maps.Copy(info, id)
		}}
}

// OktaOrg is Okta's org authorization server. Its thin ID token has the address, but only UserInfo
// has email_verified and, for the scope groups, the groups.
// https://developer.okta.com/docs/guides/customize-tokens-groups-claim/main/
func OktaOrg() Product {
	scopes := standardScopes("address", "phone", "offline_access", "groups")
	return Product{Listed: scopes, Accepted: scopes, ScopeError: "invalid_scope",
		Describe: func(who Person, scopes []string, id, info Claims) {
			addEmail(who, scopes, info)
			id["email"] = info["email"]
			if slices.Contains(scopes, "groups") {
				addGroups(who, "groups", info)
			}
		}}
}

// OktaCustom is a custom authorization server of Okta. It has no scope groups, and a claim that is
// always in the ID token.
func OktaCustom() Product {
	scopes := standardScopes("address", "phone", "offline_access")
	return Product{Listed: scopes, Accepted: scopes, ScopeError: "invalid_scope",
		Describe: func(who Person, scopes []string, id, info Claims) {
			OktaOrg().Describe(who, scopes, id, info)
			addGroups(who, "groups", id)
			addGroups(who, "groups", info)
		}}
}

// Entra sends the claim "roles" or "groups", and only in the ID token. It replaces more than 200
// groups by a reference to Microsoft Graph.
// https://learn.microsoft.com/entra/identity-platform/id-token-claims-reference
func Entra(claim string) Product {
	scopes := standardScopes("offline_access")
	return Product{Listed: scopes, Accepted: scopes, ScopeError: "invalid_client",
		Describe: func(who Person, scopes []string, id, info Claims) {
			if slices.Contains(scopes, "email") {
				id["email"], info["email"] = who.Email, who.Email
			}
			if claim == "groups" && len(who.Groups) > 200 {
				id["_claim_names"] = Claims{"groups": "src1"}
				id["_claim_sources"] = Claims{"src1": Claims{"endpoint": "https://graph.invalid/"}}
				return
			}
			addGroups(who, claim, id)
		}}
}

// Google has no groups. Only accounts of a Workspace have the claim hd.
// https://developers.google.com/identity/openid-connect/openid-connect
func Google() Product {
	return Product{Listed: standardScopes(), Accepted: standardScopes(),
		Describe: func(who Person, scopes []string, id, info Claims) {
			for _, to := range []Claims{id, info} {
				addEmail(who, scopes, to)
				if who.Domain != "" {
					to["hd"] = who.Domain
				}
			}
		}}
}

// Keycloak puts the groups or roles into the ID token, nested below a path. Its realm has a scope
// groups for other clients, which it lists but rejects.
// https://www.keycloak.org/docs/latest/server_admin/#_client_scopes
func Keycloak(path ...string) Product {
	return Product{Listed: standardScopes("roles", "groups"), Accepted: standardScopes("roles"),
		ScopeError: "invalid_scope",
		Describe: func(who Person, scopes []string, id, info Claims) {
			addEmail(who, scopes, id)
			addEmail(who, scopes, info)
			if len(who.Groups) == 0 {
				return
			}
			var value any = who.Groups
			for _, name := range slices.Backward(path[1:]) {
				value = Claims{name: value}
			}
			id[path[0]] = value
		}}
}
