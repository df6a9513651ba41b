// Package pinmerge has all rules by which the options of two pins become one, and by which options
// leave or enter a cluster. Its functions change none of their arguments.
//
// Its promise: merge_test.go says for each function where each field of a pin comes from. A new
// field of IPFS Cluster's pins fails that test until it has a rule.
//
// It does not check options, and it does not choose holders; package pins does both.
//
// Start with [Strictest], which combines the claims on one CID.
package pinmerge

import (
	"cmp"
	"maps"
	"slices"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/api"
)

// maxOrigins limits how many origins (addresses to fetch a pin from) are merged from several
// claims.
const maxOrigins = 20

// Strictest returns a pin that satisfies both a and b, with the larger number of copies. It takes
// name and metadata from a. An undefined pin asks for nothing.
func Strictest(a, b clusterapi.Pin) clusterapi.Pin {
	switch {
	case !a.Defined():
		return b
	case !b.Defined():
		return a
	}
	if a.Mode != clusterapi.PinModeRecursive && b.Mode == clusterapi.PinModeRecursive {
		a.Mode = b.Mode
		a.MaxDepth = b.MaxDepth
	}
	if !a.ExpireAt.IsZero() && (b.ExpireAt.IsZero() || b.ExpireAt.After(a.ExpireAt)) {
		a.ExpireAt = b.ExpireAt
	}
	a.ReplicationFactorMin = moreCopies(a.ReplicationFactorMin, b.ReplicationFactorMin)
	a.ReplicationFactorMax = max(moreCopies(a.ReplicationFactorMax, b.ReplicationFactorMax),
		a.ReplicationFactorMin)
	if a.ReplicationFactorMin < 0 {
		a.ReplicationFactorMax = a.ReplicationFactorMin
	}
	a.UserAllocations, a.Origins = peersOf(a, b)
	return a
}

// peersOf returns the preferred holders and the origins of a, followed by those of b.
func peersOf(a, b clusterapi.Pin) (holders []peer.ID, origins []clusterapi.Multiaddr) {
	holders = union(a.UserAllocations, b.UserAllocations, func(x, y peer.ID) bool { return x == y })
	origins = union(a.Origins, b.Origins, func(x, y clusterapi.Multiaddr) bool {
		return x.Value().Equal(y.Value())
	})
	return holders, origins[:min(len(origins), max(len(a.Origins), maxOrigins))]
}

// moreCopies returns the larger number of copies. -1 means every peer.
func moreCopies(a, b int) int {
	if a < 0 || b < 0 {
		return -1
	}
	return max(a, b)
}

func union[T any](a, b []T, equal func(T, T) bool) []T {
	all := slices.Clip(a)
	for _, t := range b {
		if !slices.ContainsFunc(all, func(o T) bool { return equal(o, t) }) {
			all = append(all, t)
		}
	}
	return all
}

// Add returns the pin of an add request, merged with the owner's earlier claim. The result keeps
// the options that the add omits, and never has an earlier expiry or fewer copies.
func Add(pin, earlier clusterapi.Pin) clusterapi.Pin {
	pin = Strictest(pin, earlier)
	pin.Metadata = mergedMetadata(earlier.Metadata, pin.Metadata)
	if pin.Name != "" { // the user may choose the name that was automatic so far
		pin.Metadata = WithoutNameMark(pin.Metadata)
	}
	pin.Name = cmp.Or(pin.Name, earlier.Name)
	return pin
}

// AddToOthers is Add for content that only other owners have pinned. The pin of the add takes only
// a missing name and metadata from theirs.
func AddToOthers(pin, theirs clusterapi.Pin) clusterapi.Pin {
	return Add(pin, clusterapi.PinWithOpts(pin.Cid,
		clusterapi.PinOptions{Name: theirs.Name, Metadata: theirs.Metadata, ExpireAt: pin.ExpireAt}))
}

// Update returns the pin that a request with the option PinUpdate makes. It has the options of the
// pin from. The request can change only the name, and the expiry to a time after now.
func Update(from, request clusterapi.Pin, now time.Time) clusterapi.Pin {
	if !from.Cid.Equals(request.Cid) {
		from.Cid, from.PinUpdate = request.Cid, request.PinUpdate
	}
	if request.Name != "" {
		from.Name, from.Metadata = request.Name, WithoutNameMark(from.Metadata)
	}
	if request.ExpireAt.After(now) {
		from.ExpireAt = request.ExpireAt
	}
	return from
}

// Repin returns the options of a pin that a kubo command makes again. Such a command sets only the
// name and the mode, and its pin never expires.
func Repin(old clusterapi.PinOptions, name string, mode clusterapi.PinMode) clusterapi.PinOptions {
	old.Name, old.Mode = name, mode
	old.ExpireAt = time.Time{}
	old.PinUpdate = clusterapi.CidUndef
	return old
}

// Complete returns the existing pin old, with its missing name, metadata and origins taken from
// the adopted pin. An existing pin with no name, metadata or minimum of copies also takes a greater
// number of copies. It never takes an option that could lose content: direct mode, an expiry, or
// fewer copies.
func Complete(old, pin, current clusterapi.Pin) (next clusterapi.Pin, changed bool) {
	next = old
	// A pin whose name is just its CID counts as unnamed. Exported files have such names.
	unnamed := old.Name == "" || old.Name == old.Cid.String()
	if unnamed {
		next.Name = cmp.Or(pin.Name, old.Name)
	}
	if len(WithoutNameMark(old.Metadata)) == 0 {
		if !unnamed { // the mark belongs to the adopted name
			pin.Metadata = WithoutNameMark(pin.Metadata)
		}
		next.Metadata = mergedMetadata(old.Metadata, pin.Metadata)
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

// MakeRecursive returns the adopted recursive pin that replaces the direct pin old. The result has
// the later expiry, the greater number of copies, and the preferred holders and origins of both. A
// missing name or metadata comes from old. For current, see greaterCopies.
func MakeRecursive(old, pin, current clusterapi.Pin) clusterapi.Pin {
	next := pin
	next.Name = cmp.Or(pin.Name, old.Name)
	if len(WithoutNameMark(pin.Metadata)) == 0 {
		next.Metadata = mergedMetadata(old.Metadata, pin.Metadata)
	}
	if old.ExpireAt.IsZero() || !pin.ExpireAt.IsZero() && old.ExpireAt.After(pin.ExpireAt) {
		next.ExpireAt = old.ExpireAt
	}
	next.ReplicationFactorMin, next.ReplicationFactorMax = greaterCopies(old, pin, current)
	next.UserAllocations, next.Origins = peersOf(old, pin)
	return next
}

// greaterCopies returns the minimum and maximum copies for an existing claim when pin is adopted.
// old is the claim as requested, and current is old with the default copies filled in. If pin has a
// higher minimum than current, pin's copies apply, but the maximum never falls. Otherwise old's
// copies apply.
func greaterCopies(old, pin, current clusterapi.Pin) (low, high int) {
	switch wanted := pin.ReplicationFactorMin; {
	case current.ReplicationFactorMin <= 0: // the content is already pinned on every peer
	case wanted < 0:
		return wanted, pin.ReplicationFactorMax
	case wanted > current.ReplicationFactorMin:
		return wanted, max(wanted, pin.ReplicationFactorMax, current.ReplicationFactorMax)
	}
	return old.ReplicationFactorMin, old.ReplicationFactorMax
}

// Mask returns a pin of several accounts as a tenant sees it. The options that could reveal another
// account's data come from own, the pin of the tenant's claims.
func Mask(pin, own clusterapi.Pin) clusterapi.Pin {
	pin.Name, pin.Metadata = own.Name, own.Metadata
	pin.Origins, pin.PinUpdate = own.Origins, own.PinUpdate
	return pin
}

// Export returns the options that an export lists. They describe the content, and leave its
// placement to the cluster that adopts it.
func Export(o clusterapi.PinOptions) clusterapi.PinOptions {
	return clusterapi.PinOptions{Name: o.Name, Mode: o.Mode, Metadata: o.Metadata,
		ExpireAt: o.ExpireAt}
}

// Import returns the options of a list's entry, without those that name peers or pins of another
// cluster.
func Import(o clusterapi.PinOptions) clusterapi.PinOptions {
	o.UserAllocations = nil
	o.PinUpdate = clusterapi.CidUndef
	return o
}

// WithAutoName gives an unnamed pin a name, and marks that name as automatic.
func WithAutoName(pin clusterapi.Pin, name string) clusterapi.Pin {
	if pin.Name == "" && name != "" {
		pin.Name = name
		pin.Metadata = mergedMetadata(pin.Metadata, map[string]string{api.AutoNameKey: name})
	}
	return pin
}

// WithoutNameMark returns metadata without the mark of an automatic name.
func WithoutNameMark(metadata map[string]string) map[string]string {
	if _, marked := metadata[api.AutoNameKey]; marked {
		metadata = maps.Clone(metadata)
		delete(metadata, api.AutoNameKey)
	}
	return metadata
}

// mergedMetadata returns the pairs of both maps, and changes neither. The newer values win.
func mergedMetadata(older, newer map[string]string) map[string]string {
	if len(older) == 0 {
		return newer
	}
	merged := maps.Clone(older)
	maps.Copy(merged, newer)
	return merged
}
