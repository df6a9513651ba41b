package accounts

import (
	"maps"
	"slices"
	"strings"
)

// claims are a provider's verified statements about a person.
type claims struct {
	subject string
	token   map[string]any // from the ID token
	info    map[string]any // from UserInfo; nil if it was not asked
}

func (c claims) sources() []map[string]any { return []map[string]any{c.token, c.info} }

// get returns the value of a claim, or nil. The ID token takes precedence.
func (c claims) get(name string) any {
	if value := lookUp(c.token, name); value != nil {
		return value
	}
	return lookUp(c.info, name)
}

// lookUp returns the member of an object with this exact name, or else the value at this dotted
// path. The parts of a path may contain dots themselves, as URLs and client IDs do.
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

// needsUserInfo reports whether the UserInfo endpoint must be queried, because the ID token lacks
// the named groups claim or its verification. Okta's tokens lack the groups, and have an e-mail
// address without email_verified.
func (c claims) needsUserInfo(name string) bool {
	if c.get(name) == nil {
		return c.withheld(name) == ""
	}
	return name == "email" && c.get("email_verified") == nil
}

// withheld returns the name of the marker that the provider has sent in place of a claim, or "".
// Entra sends a marker in place of the groups if there are more than 200.
func (c claims) withheld(name string) (marker string) {
	if c.get(name) != nil {
		return ""
	}
	for _, source := range c.sources() {
		elsewhere, _ := source["_claim_names"].(map[string]any) // OpenID Connect Core, section 5.6.2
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

// isTrue also accepts a string, which some providers send for a boolean.
func isTrue(value any) bool { return value == true || value == "true" }

// groupsIn returns the groups in the value of a claim, which is a list or a single name. A missing
// claim has none, because most providers omit an empty list. ok is false for a value without names.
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

// pathDepth is the depth of Keycloak's client roles, resource_access.CLIENT.roles.
const pathDepth = 3

// claimPaths returns the sorted paths of an object's values, down to a depth.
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
