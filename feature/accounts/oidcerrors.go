package accounts

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"
)

// This file builds the error messages for a refused OpenID Connect sign-in. Each message quotes the
// provider's response and gives a remedy. The refused person sees it, so it must not reveal the
// configured groups.

// These limits bound the text from a provider in a refusal.
const (
	maxShownValues = 30  // the maximum number of items shown from a list
	maxShownValue  = 100 // the maximum bytes shown of a name or value
	maxShownError  = 400 // the maximum bytes shown of an error
)

// Error codes of OAuth 2.0, from RFC 6749.
const (
	invalidClient  = "invalid_client"
	invalidRequest = "invalid_request"
	invalidScope   = "invalid_scope"
)

// quote shortens a text to a number of bytes, and quotes it. It escapes invisible characters.
func quote(text string, limit int) string {
	if len(text) > limit {
		return strconv.Quote(strings.ToValidUTF8(text[:limit], "")) + "..."
	}
	return strconv.Quote(text)
}

// shownError quotes an error, which may contain a response of the provider.
func shownError(err error) string { return quote(strings.TrimSpace(err.Error()), maxShownError) }

// redact removes a credential from a provider's error. Some providers quote the credential that
// they refuse.
func redact(text, credential string) string {
	if credential == "" {
		return text
	}
	return strings.ReplaceAll(text, credential, "[hidden]")
}

// listSome quotes the first values of a list, and counts the others.
func listSome(values []string) string {
	var shown []string
	for _, value := range values[:min(len(values), maxShownValues)] {
		shown = append(shown, quote(value, maxShownValue))
	}
	if more := len(values) - len(shown); more > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(shown, ", "), more)
	}
	return strings.Join(shown, ", ")
}

func discoveryFailed(err error) *refusal {
	other, ok := errors.AsType[*oidc.IssuerMismatchError](err)
	if !ok {
		return refuse(http.StatusBadGateway, "cannot read the provider's discovery document: %s; sign "+
			"in with a password, or try again later. If it persists, an administrator must check "+
			"access.oidc.issuer", shownError(err))
	}
	remedy := "that exact text"
	// Microsoft Entra's multi-tenant endpoints have the placeholder {tenantid} in their issuer.
	if strings.Contains(other.Discovered, "{tenantid}") {
		remedy = "that URL, with the ID of one tenant"
	}
	return refuse(http.StatusBadGateway, "the provider calls its issuer %s, not %q; an "+
		"administrator must set access.oidc.issuer to %s", quote(other.Discovered, maxShownError),
		other.Provided, remedy)
}

func (p *provider) exchangeFailed(err error, l login) *refusal {
	denied, ok := errors.AsType[*oauth2.RetrieveError](err)
	if !ok || denied.ErrorCode == "" || denied.Response.StatusCode >= http.StatusInternalServerError {
		return refuse(http.StatusBadGateway, "the provider did not finish the sign-in: %s; try again "+
			"later", shownError(errors.New(redact(err.Error(), p.ClientSecret))))
	}
	return invalid("the provider refused the sign-in: %s",
		explainError(denied.ErrorCode, redact(denied.ErrorDescription, p.ClientSecret), l))
}

// explainError returns the provider's own error and description, with a remedy.
func explainError(code, description string, l login) string {
	text := quote(code, maxShownValue)
	if description != "" {
		text += ", " + quote(description, maxShownError)
	}
	switch code {
	case invalidScope:
		return fmt.Sprintf("%s. The cluster requested the scopes %s; an administrator must allow them "+
			"at the provider, or set access.oidc.request_scopes", text, listSome(l.Scopes))
	// Microsoft Entra also sends invalid_client for an unknown scope.
	case invalidClient, "unauthorized_client":
		return text + "; an administrator must compare client_id, client_secret_file and " +
			"request_scopes in access.oidc with the client at the provider"
	case "access_denied":
		return text + "; sign in again and consent, or ask the provider's administrator to assign " +
			"you to this application"
	}
	return text + "; sign in again. If it persists, show this message to an administrator"
}

func (p *provider) userInfoFailed(sent claims, err error) *refusal {
	return refuse(http.StatusBadGateway, "the groups of the subject %s are unknown, because the "+
		"provider's UserInfo endpoint failed: %s. The ID token has only the claims %s. Try again "+
		"later; an administrator can add %q to the ID token", quote(sent.subject, maxShownValue),
		shownError(err), listSome(claimPaths(sent.token, pathDepth)), p.missingClaim(sent))
}

// missingClaim returns the name of the claim whose absence caused the query of UserInfo.
func (p *provider) missingClaim(sent claims) string {
	if sent.get(p.GroupsClaim) != nil {
		return "email_verified"
	}
	return p.GroupsClaim
}

func (p *provider) groupsWithheld(who person, marker string) *refusal {
	return refuse(http.StatusForbidden, "the groups of %s are unknown, because the provider sent %q "+
		"instead of the claim %q. Microsoft Entra does that for more than 200 groups. An "+
		"administrator must limit the claim to the groups assigned to the application, or use app "+
		"roles", who.name, marker, p.GroupsClaim)
}

func (p *provider) notGroups(who person, value any) *refusal {
	// Marshal cannot fail, because the value was decoded from JSON.
	text, _ := json.Marshal(value)
	return refuse(http.StatusForbidden, "the groups of %s are unknown, because the claim %q is %s; "+
		"an administrator must set access.oidc.groups_claim to a claim with a name or a list of names",
		who.name, p.GroupsClaim, quote(string(text), maxShownError))
}

// noGroup returns the refusal of a person who is in no configured group.
func (p *provider) noGroup(who person, sent claims, l login) *refusal {
	value := sent.get(p.GroupsClaim)
	groups, _ := groupsIn(value)
	var reason string
	switch {
	case value == nil:
		reason = p.noClaim(sent, l)
	case len(groups) == 0:
		reason = fmt.Sprintf("The claim %q is empty. Ask the provider's administrator to add you to a "+
			"group", p.GroupsClaim)
	case slices.ContainsFunc(groups, sent.unverified):
		reason = fmt.Sprintf("The claim %q has %s, but the provider has not verified your address. "+
			"Verify it there, and sign in again", p.GroupsClaim, listSome(groups))
	default:
		reason = fmt.Sprintf("The claim %q has %s. An administrator can add one of these to "+
			"access.oidc.groups, in exactly this spelling", p.GroupsClaim, listSome(groups))
	}
	return refuse(http.StatusForbidden, "%s is in no group that may use this cluster. %s", who.name,
		reason)
}

func (p *provider) noClaim(sent claims, l login) string {
	text := fmt.Sprintf("The provider sent no claim %q", p.GroupsClaim)
	if len(l.Scopes) > 0 {
		text += " for the scopes " + listSome(l.Scopes)
	}
	text += ". The ID token has " + listSome(claimPaths(sent.token, pathDepth))
	if sent.info != nil {
		text += ". UserInfo has " + listSome(claimPaths(sent.info, pathDepth))
	}
	return text + ". If you are in a group, an administrator must make the provider send the " +
		"claim, or change groups_claim or request_scopes in access.oidc; see docs/operate/sign-in.md"
}
