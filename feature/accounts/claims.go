package accounts

import (
	"maps"
	"slices"
	"strings"
)

// claims are a provider's verified statements about a person.
type claims struct {
	subject string
	token   map[string]any // the claims in the ID token
	info    map[string]any // the claims from the UserInfo endpoint; nil if it was not queried
}

func (c claims) sources() []map[string]any { return []map[string]any{c.token, c.info} }

// get returns the value of a claim, or nil. The ID token takes precedence.
func (c claims) get(name string) any {
	if value := lookUp(c.token, name); value != nil {
		return value
	}
	return lookUp(c.info, name)
}

// lookUp returns the field of a JSON object whose name is the whole path. If there is none, it
// follows the dotted path into nested objects. Field names may contain dots, as URLs do.
func lookUp(object map[string]any, path string) any {
	if value := object[path]; value != nil {
		return value
	}
	for i := len(path) - 1; i >= 0; i-- {
		if path[i] != '.' {
			continue
		}
		if inner, ok := object[path[:i]].(map[string]any); ok {
			if value := lookUp(inner, path[i+1:]); value != nil {
				return value
			}
		}
	}
	return nil
}

// needsUserInfo reports whether the UserInfo endpoint must be queried. That is so if the ID token
// omits the named groups claim, or if that claim is "email" and the token omits email_verified.
// Okta's ID tokens have neither groups nor email_verified.
func (c claims) needsUserInfo(name string) bool {
	if c.get(name) == nil {
		return c.overageMarker(name) == ""
	}
	return name == "email" && c.get("email_verified") == nil
}

// overageMarker returns the name of the marker that the provider has sent in place of a claim, or
// "". Entra sends a marker in place of the groups if there are more than 200.
func (c claims) overageMarker(name string) (marker string) {
	if c.get(name) != nil {
		return ""
	}
	for _, source := range c.sources() {
		// _claim_names lists the claims that must be fetched separately (OpenID Connect Core, 5.6.2).
		elsewhere, _ := source["_claim_names"].(map[string]any)
		for outer := range elsewhere {
			if name == outer || strings.HasPrefix(name, outer+".") {
				return "_claim_names"
			}
		}
		if name == "groups" && isTrue(source["hasgroups"]) {
			return "hasgroups"
		}
	}
	return ""
}

// unverified reports whether a text is an e-mail address that the provider marks as unverified.
// Anybody may have entered such an address, so it is ignored in all claims. Some providers do not
// send email_verified.
func (c claims) unverified(text string) bool {
	var marked, isAddress bool
	for _, source := range c.sources() {
		verified := source["email_verified"]
		marked = marked || verified != nil && !isTrue(verified)
		address, ok := source["email"].(string)
		isAddress = isAddress || ok && strings.EqualFold(text, address)
	}
	return marked && isAddress
}

// isTrue reports whether a claim is true or "true". Some providers send booleans as strings.
func isTrue(value any) bool { return value == true || value == "true" }

// groupsIn returns the group names in a claim's value, which is a list or a single string. A
// missing claim means no groups, because most providers omit an empty list. ok is false if the
// value has another type, or is a non-empty list without any string.
func groupsIn(value any) (groups []string, ok bool) {
	switch value := value.(type) {
	case nil:
		return nil, true
	case string:
		return []string{value}, true
	case []any:
		for _, element := range value {
			if group, ok := element.(string); ok {
				groups = append(groups, group)
			}
		}
		return groups, len(groups) > 0 || len(value) == 0
	}
	return nil, false
}

// pathDepth is how many levels of nested claims an error message lists. Three levels reach
// Keycloak's client roles, resource_access.CLIENT.roles.
const pathDepth = 3

// claimPaths returns the sorted, dotted paths of the fields in a JSON object, up to the given
// depth.
func claimPaths(object map[string]any, depth int) (paths []string) {
	for _, name := range slices.Sorted(maps.Keys(object)) {
		inner, _ := object[name].(map[string]any)
		if len(inner) == 0 || depth == 1 || len(name) > maxShownValue {
			paths = append(paths, name)
			continue
		}
		for _, path := range claimPaths(inner, depth-1) {
			paths = append(paths, name+"."+path)
		}
	}
	return paths
}
