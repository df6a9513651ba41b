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

// completed returns old with the name, metadata and origins of pin, where it has none. A pin that
// was only a CID also takes a greater number of copies than its current one. Nothing that could
// lose content is taken: a direct mode, an expiry, or fewer copies.
func completed(old, pin api.Pin, currentCopies int) (next api.Pin, changed bool) {
	next = old
	unnamed := old.Name == "" || old.Name == old.Cid.String() // after a file of an export
	if unnamed {
		next.Name = cmp.Or(pin.Name, old.Name)
	}
	if len(old.Metadata) == 0 {
		next.Metadata = pin.Metadata
	}
	if len(old.Origins) == 0 {
		next.Origins = pin.Origins
	}
	wanted := pin.ReplicationFactorMin
	wasBare := unnamed && len(old.Metadata) == 0 && old.ReplicationFactorMin == 0
	if wasBare && currentCopies > 0 && (wanted < 0 || wanted > currentCopies) {
		next.ReplicationFactorMin, next.ReplicationFactorMax = wanted, pin.ReplicationFactorMax
	}
	return next, next.Name != old.Name || len(next.Metadata) != len(old.Metadata) ||
		len(next.Origins) != len(old.Origins) || next.ReplicationFactorMin != old.ReplicationFactorMin
}

// keepsMore reports whether old is recursive or permanent, and pin is not.
func keepsMore(old, pin api.Pin) bool {
	return old.MaxDepth != 0 && pin.MaxDepth == 0 || old.ExpireAt.IsZero() && !pin.ExpireAt.IsZero()
}
