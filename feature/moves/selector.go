package moves

import (
	"strings"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
)

// Selector chooses content by the fields of api.MoveRequest with the same names. The zero Selector
// chooses everything.
type Selector struct{ Name, Label string }

// IsOneName reports whether only a published name is chosen, and no pin.
func (s Selector) IsOneName() bool {
	return s.Name == "" && s.Label != "" && !strings.Contains(s.Label, "=")
}

// HasPin reports whether a pin or an object with these options is chosen.
func (s Selector) HasPin(o clusterapi.PinOptions) bool {
	key, value, byMetadata := strings.Cut(s.Label, "=")
	return !s.IsOneName() && strings.HasPrefix(o.Name, s.Name) &&
		(!byMetadata || o.Metadata[key] == value)
}

// HasName reports whether the published name with a label is chosen.
func (s Selector) HasName(label string) bool { return s == Selector{} || label == s.Label }

func (r request) selector() Selector { return Selector{Name: r.Name, Label: r.Label} }
