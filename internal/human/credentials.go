package human

import (
	"fmt"
	"slices"
	"strings"

	"github.com/underlay/underlay/api"
)

// maxCredentials is the number of credentials of each kind that a message names.
const maxCredentials = 10

// RemainingAccess says which credentials of an account still work when some are revoked, and how to
// revoke them too. It returns "" if none remain. Credentials have the form "token ID".
func RemainingAccess(a api.Account, revoked ...string) string {
	ids := make(map[string][]string) // by kind
	for _, credential := range a.Credentials {
		if !slices.Contains(revoked, credential) {
			kind, id, _ := strings.Cut(credential, " ")
			ids[kind] = append(ids[kind], id)
		}
	}
	var things, remedies []string
	for _, k := range []struct{ kind, noun, command string }{
		{"s3", "S3 key", "s3 key rm"},
		{"token", "token", "token rm"},
		{"user", "user", "user rm"},
		{"oidc", "single sign-on", ""},
	} {
		some := ids[k.kind]
		if len(some) == 0 {
			continue
		}
		things = append(things, Plural(len(some), k.noun))
		remedies = append(remedies, howToRevoke(k.command, some))
	}
	if len(things) == 0 {
		return ""
	}
	return fmt.Sprintf("The account %s still works with %s. To end that access, use %s.", a.Name,
		strings.Join(things, " and "), strings.Join(remedies, " and "))
}

// howToRevoke returns the command for some credentials. People who sign in elsewhere have none.
func howToRevoke(command string, ids []string) string {
	if command == "" {
		return "your identity provider"
	}
	named := min(len(ids), maxCredentials)
	text := fmt.Sprintf(`"underlay %s %s"`, command, strings.Join(ids[:named], " "))
	if named < len(ids) {
		text += ` ("underlay account ls" lists the rest)`
	}
	return text
}

// AccountOfToken explains which account a new token got, when its request named none. It returns ""
// if the account is new and no other has its name.
func AccountOfToken(token api.Grant, all []api.Account) string {
	if token.Account != "" && token.Account != "token "+token.ID {
		return fmt.Sprintf("This token acts for the account of an earlier token with this name (%s), "+
			"and owns all that it owned.", token.Account)
	}
	var options []string
	for _, a := range all {
		if a.Name == token.Name && a.ID != token.Account {
			options = append(options, fmt.Sprintf("--for %q", a.ID))
		}
	}
	if len(options) == 0 {
		return ""
	}
	slices.Sort(options)
	return fmt.Sprintf("This token has a new account, although another one is called %s. To act for "+
		"that one, use \"underlay token create\" with %s.", token.Name,
		strings.Join(options[:min(len(options), maxCredentials)], " or "))
}
