package pins

import (
	"cmp"
	"fmt"

	"github.com/ipfs-cluster/ipfs-cluster/api"
)

// Adopt reports these errors for single pins. Both wrap ErrPinned.
var (
	// ErrCompleted reports an existing pin that gets a name or options that it lacked.
	ErrCompleted = fmt.Errorf("%w, and completed", ErrPinned)
	// ErrKeepsMore reports an existing pin that stays recursive or permanent, unlike the adopted one.
	// The existing pin may also have got a name or options that it lacked.
	ErrKeepsMore = fmt.Errorf("%w, and keeps more", ErrPinned)
)

// completedPin returns the existing pin old, with its missing name, metadata and origins taken from
// the adopted pin. An existing pin with no name, metadata or minimum of copies also takes a greater
// number of copies. It never takes an option that could lose content: direct mode, an expiry, or
// fewer copies.
func completedPin(old, pin, current api.Pin) (next api.Pin, changed bool) {
	next = old
	// A pin whose name is just its CID counts as unnamed. Exported files have such names.
	unnamed := old.Name == "" || old.Name == old.Cid.String()
	if unnamed {
		next.Name = cmp.Or(pin.Name, old.Name)
	}
	if len(old.Metadata) == 0 {
		next.Metadata = pin.Metadata
	}
	if len(old.Origins) == 0 {
		next.Origins = pin.Origins
	}
	// Only a pin with no name, metadata or minimum of its own can take the adopted number of copies.
	if unnamed && len(old.Metadata) == 0 && old.ReplicationFactorMin == 0 {
		next.ReplicationFactorMin, next.ReplicationFactorMax = greaterCopies(old, pin, current)
	}
	return next, next.Name != old.Name || len(next.Metadata) != len(old.Metadata) ||
		len(next.Origins) != len(old.Origins) || next.ReplicationFactorMin != old.ReplicationFactorMin
}

// deepenedPin returns the recursive pin that replaces an existing direct pin. The result has the
// later expiry and the greater number of copies. A missing name or metadata comes from the direct
// pin.
func deepenedPin(old, pin, current api.Pin) api.Pin {
	next := pin
	next.Name = cmp.Or(pin.Name, old.Name)
	if len(pin.Metadata) == 0 {
		next.Metadata = old.Metadata
	}
	if old.ExpireAt.IsZero() || !pin.ExpireAt.IsZero() && old.ExpireAt.After(pin.ExpireAt) {
		next.ExpireAt = old.ExpireAt
	}
	next.ReplicationFactorMin, next.ReplicationFactorMax = greaterCopies(old, pin, current)
	return next
}

// greaterCopies returns the minimum and maximum copies for an existing claim when pin is adopted.
// old is the claim as requested, and current is old with the default copies filled in. If pin has a
// higher minimum than current, pin's copies apply, but the maximum never falls. Otherwise old's
// copies apply.
func greaterCopies(old, pin, current api.Pin) (low, high int) {
	switch wanted := pin.ReplicationFactorMin; {
	case current.ReplicationFactorMin <= 0: // the content is already pinned on every peer
	case wanted < 0:
		return wanted, pin.ReplicationFactorMax
	case wanted > current.ReplicationFactorMin:
		return wanted, max(wanted, pin.ReplicationFactorMax, current.ReplicationFactorMax)
	}
	return old.ReplicationFactorMin, old.ReplicationFactorMax
}

// keepsMore reports whether the existing pin is recursive or permanent while the adopted one is
// not.
func keepsMore(old, pin api.Pin) bool {
	return old.MaxDepth != 0 && pin.MaxDepth == 0 || old.ExpireAt.IsZero() && !pin.ExpireAt.IsZero()
}
