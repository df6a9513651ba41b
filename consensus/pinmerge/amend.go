package pinmerge

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/internal/parse"
)

// Reset names the options that an amendment sets back to their defaults: name, expiry, copies,
// peers, and meta-KEY for one key of the metadata.
type Reset []string

// ParseReset splits names that are separated by commas.
func ParseReset(text string) Reset {
	return strings.FieldsFunc(text, func(r rune) bool { return r == ',' })
}

// Check returns an error if a name is unknown.
func (r Reset) Check() error {
	known := []string{"name", "expiry", "copies", "peers"}
	for _, name := range r {
		if !slices.Contains(known, name) && !strings.HasPrefix(name, "meta-") {
			return fmt.Errorf("reset: %q is none of %s and meta-KEY", name, strings.Join(known, ", "))
		}
	}
	return nil
}

// Amend returns the options of a claim after a request that changes only some of them. An option
// that is zero in given keeps its old value, unless reset names it. The mode is always the given
// one, because a request that names none asks for all blocks.
func Amend(old, given clusterapi.PinOptions, reset Reset) clusterapi.PinOptions {
	next := given
	next.PinUpdate = clusterapi.CidUndef
	keeps := func(name string) bool { return !slices.Contains(reset, name) }
	// A recovery adopts a mirror's pieces, pins the wanted content, and then removes all pins that
	// are named like pieces.
	_, isPiece := parse.MirrorOfPiece(old.Name)
	if given.Name == "" && keeps("name") && !isPiece {
		next.Name = old.Name
	} else { // the user may choose the name that was automatic so far
		old.Metadata = WithoutNameMark(old.Metadata)
	}
	if given.ExpireAt.IsZero() && keeps("expiry") {
		next.ExpireAt = old.ExpireAt
	}
	if keeps("copies") {
		next.ReplicationFactorMin = cmp.Or(given.ReplicationFactorMin, old.ReplicationFactorMin)
		next.ReplicationFactorMax = cmp.Or(given.ReplicationFactorMax, old.ReplicationFactorMax)
	}
	if len(given.UserAllocations) == 0 && keeps("peers") {
		next.UserAllocations = old.UserAllocations
	}
	if len(given.Origins) == 0 {
		next.Origins = old.Origins
	}
	kept := maps.Clone(old.Metadata)
	maps.DeleteFunc(kept, func(key, _ string) bool { return !keeps("meta-" + key) })
	next.Metadata = mergedMetadata(kept, given.Metadata)
	return next
}
