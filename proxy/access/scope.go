package access

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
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
	// Public is no scope of a credential. A route that needs it is open to everybody.
	Public
)

// ScopeNames returns the names of the scopes of credentials, in the order of the bits.
func ScopeNames() []string { return []string{"read", "pin", "add", "admin"} }

// Allows reports whether s includes all scopes of need.
func (s Scopes) Allows(need Scopes) bool { return need&^s.Full() == 0 }

// Full returns s with all the scopes it implies.
func (s Scopes) Full() Scopes {
	switch {
	case s&Admin != 0:
		return Read | Pin | Add | Admin
	case s&(Pin|Add) != 0:
		return s | Read
	}
	return s
}

// Names returns the names of the scopes.
func (s Scopes) Names() []string {
	names := []string{}
	for i, name := range ScopeNames() {
		if s&(1<<i) != 0 {
			names = append(names, name)
		}
	}
	return names
}

// String implements fmt.Stringer.
func (s Scopes) String() string { return strings.Join(s.Names(), " and ") }

// MarshalJSON implements json.Marshaler. The form is a list of names.
func (s Scopes) MarshalJSON() ([]byte, error) { return json.Marshal(s.Names()) }

// UnmarshalJSON implements json.Unmarshaler.
func (s *Scopes) UnmarshalJSON(raw []byte) error {
	var names []string
	if err := json.Unmarshal(raw, &names); err != nil {
		return fmt.Errorf("scopes: must be a list of names: %w", err)
	}
	parsed, err := ParseScopes(names)
	if err != nil {
		return err
	}
	*s = parsed
	return nil
}

// ParseScopes returns the scopes with these names.
func ParseScopes(names []string) (Scopes, error) {
	var set Scopes
	for _, name := range names {
		bit := slices.Index(ScopeNames(), name)
		if bit < 0 {
			return 0, fmt.Errorf("scopes: %q is not one of %s", name, strings.Join(ScopeNames(), ", "))
		}
		set |= 1 << bit
	}
	return set, nil
}
