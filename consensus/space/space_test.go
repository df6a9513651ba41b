package space

import "testing"

// A key belongs to the space before its first slash. Unknown spaces have only a name.
func TestOf(t *testing.T) {
	for key, want := range map[string]Space{
		"access/token/1": {Name: "access", Replayed: true, Leased: true, Overwritten: true},
		"deny/rule/x":    {Name: "deny", Replayed: true, Leased: true, Urgent: true},
		"files":          {Name: "files"},
		"accesses/x":     {Name: "accesses"},
		"later/x":        {Name: "later"},
	} {
		if got := Of(key); got != want {
			t.Errorf("%s: got %+v, want %+v", key, got, want)
		}
	}
}

// A restore accepts every cluster that counts as empty.
func TestInitialValuesAreOverwritten(t *testing.T) {
	for _, s := range All() {
		if s.Initial && !s.Overwritten {
			t.Errorf("%s is Initial, but not Overwritten", s.Name)
		}
	}
}

// Each name is in the list once.
func TestNamesAreUnique(t *testing.T) {
	seen := make(map[string]bool)
	for _, s := range All() {
		if seen[s.Name] || s.Name == "" {
			t.Errorf("%q is in the list twice, or is empty", s.Name)
		}
		seen[s.Name] = true
	}
}
