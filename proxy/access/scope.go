package access

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/underlay/underlay/internal/label"
)

// Scopes is a set of scopes, which a credential has or a request needs.
type Scopes uint8

const (
	// Read allows requests that change nothing.
	Read Scopes = 1 << iota
	// Pin allows pinning and unpinning. It includes Read.
	Pin
	// Add allows adding content, which pins it. It includes Read, but does not allow unpinning.
	Add
	// Admin allows everything.
	Admin
)

// scopeNames returns the names in the order of the bits.
func scopeNames() []string { return []string{"read", "pin", "add", "admin"} }

// allows reports whether s includes all scopes of need.
func (s Scopes) allows(need Scopes) bool { return need&^s.full() == 0 }

// full returns s with all the scopes it implies.
func (s Scopes) full() Scopes {
	switch {
	case s&Admin != 0:
		return Read | Pin | Add | Admin
	case s&(Pin|Add) != 0:
		return s | Read
	}
	return s
}

// names returns the names of the scopes.
func (s Scopes) names() []string {
	names := []string{}
	for i, name := range scopeNames() {
		if s&(1<<i) != 0 {
			names = append(names, name)
		}
	}
	return names
}

// String implements fmt.Stringer.
func (s Scopes) String() string { return strings.Join(s.names(), " and ") }

// MarshalJSON implements json.Marshaler. The form is a list of names.
func (s Scopes) MarshalJSON() ([]byte, error) { return json.Marshal(s.names()) }

// UnmarshalJSON implements json.Unmarshaler.
func (s *Scopes) UnmarshalJSON(raw []byte) error {
	var names []string
	if err := json.Unmarshal(raw, &names); err != nil {
		return fmt.Errorf("scopes: must be a list of names: %w", err)
	}
	parsed, err := ParseScopes(names)
	*s = parsed
	return err
}

// ParseScopes returns the scopes with these names.
func ParseScopes(names []string) (Scopes, error) {
	var set Scopes
	for _, name := range names {
		bit := slices.Index(scopeNames(), name)
		if bit < 0 {
			return 0, fmt.Errorf("scopes: %q is not one of %s", name, strings.Join(scopeNames(), ", "))
		}
		set |= 1 << bit
	}
	return set, nil
}

// publishScope, followed by a label, only allows publishing versions of that name. Such a
// credential is stored without scopes, so members of an earlier release allow it nothing.
const publishScope = "publish:"

// setScopes replaces the scopes of a credential.
func (c *credential) setScopes(names []string) (err error) {
	if !slices.ContainsFunc(names, func(s string) bool { return strings.HasPrefix(s, publishScope) }) {
		c.Publishes = ""
		c.Scopes, err = ParseScopes(names)
		return err
	}
	c.Scopes, c.Publishes = 0, strings.TrimPrefix(names[0], publishScope)
	if len(names) > 1 || c.Publishes == "" || c.Publishes != label.Of(c.Publishes) {
		return fmt.Errorf("scopes: %sNAME must be the only scope, with a label such as price-list",
			publishScope)
	}
	return nil
}

// scopeNames is the reverse of setScopes.
func (c *credential) scopeNames() []string {
	if c.Publishes != "" {
		return []string{publishScope + c.Publishes}
	}
	return c.Scopes.names()
}

// admitPublisher authorizes a request with the scope publish:NAME. It makes an upload's pin expire
// after an hour, so that only the name retains content.
func admitPublisher(r *http.Request, who Identity) *refusal {
	name := who.credential.Publishes
	switch r.Method + " " + r.URL.Path {
	case "POST /add":
		query := r.URL.Query()
		for _, option := range []string{"expire-at", "pin-update", "shard"} {
			query.Del(option)
		}
		query.Set("expire-in", "1h")
		r.URL.RawQuery = query.Encode()
	case "GET /names/" + name, "POST /names/" + name, "GET /access/self":
	default:
		return refuse(http.StatusForbidden, "%s may only publish the name %s", who, name)
	}
	return nil
}
