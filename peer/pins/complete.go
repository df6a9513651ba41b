package pins

import (
	"cmp"
	"fmt"

	"github.com/ipfs-cluster/ipfs-cluster/api"
)

// These results of Adopt match ErrPinned.
var (
	// ErrCompleted reports an existing pin that gets a name or options that it lacked.
	ErrCompleted = fmt.Errorf("%w, and completed", ErrPinned)
	// ErrKeepsMore reports an existing pin that stays recursive or permanent, unlike the adopted one.
	// It may have been completed too.
	ErrKeepsMore = fmt.Errorf("%w, and keeps more", ErrPinned)
)

// completedPin fills the missing name, metadata and origins of old from pin. If old has no options
// at all, it also takes a greater number of copies. It takes nothing that could lose content: no
// direct mode, no expiry, and no lower number of copies.
func completedPin(old, pin, current api.Pin) (next api.Pin, changed bool) {
	next = old
	unnamed := old.Name == "" || old.Name == old.Cid.String() // an export's files are named by CID
	if unnamed {
		next.Name = cmp.Or(pin.Name, old.Name)
	}
	if len(old.Metadata) == 0 {
		next.Metadata = pin.Metadata
	}
	if len(old.Origins) == 0 {
		next.Origins = pin.Origins
	}
	if unnamed && len(old.Metadata) == 0 && old.ReplicationFactorMin == 0 { // no options
		next.ReplicationFactorMin, next.ReplicationFactorMax = greaterCopies(old, pin, current)
	}
	return next, next.Name != old.Name || len(next.Metadata) != len(old.Metadata) ||
		len(next.Origins) != len(old.Origins) || next.ReplicationFactorMin != old.ReplicationFactorMin
}

// deepenedPin returns the recursive pin that replaces the direct pin old. It keeps the name and the
// metadata of old if pin has none, the later expiry, and the greater number of copies.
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

// greaterCopies returns the copies of pin if its minimum is above the current one, and otherwise
// those of old. The maximum never falls.
func greaterCopies(old, pin, current api.Pin) (low, high int) {
	switch wanted := pin.ReplicationFactorMin; {
	case current.ReplicationFactorMin <= 0: // already pinned on every peer
	case wanted < 0:
		return wanted, pin.ReplicationFactorMax
	case wanted > current.ReplicationFactorMin:
		return wanted, max(wanted, pin.ReplicationFactorMax, current.ReplicationFactorMax)
	}
	return old.ReplicationFactorMin, old.ReplicationFactorMax
}

// keepsMore reports whether old is recursive or permanent, and pin is not.
func keepsMore(old, pin api.Pin) bool {
	return old.MaxDepth != 0 && pin.MaxDepth == 0 || old.ExpireAt.IsZero() && !pin.ExpireAt.IsZero()
}
