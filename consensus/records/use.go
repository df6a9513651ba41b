package records

import (
	"strconv"

	"github.com/ipfs-cluster/ipfs-cluster/api"
)

// Use adds or removes one reference from an owner's records to content.
type Use struct {
	Cid     api.Cid
	Name    string // of the pin
	Release bool   // removes the reference
	// Relabel adds no reference. It gives the claim this name, and the account that pays now.
	Relabel bool
	// Uploaded ends the claim of the caller on the content, if that ends within an hour anyway: it
	// only protected an upload.
	Uploaded bool
}

// UsesKey is the metadata of a claim whose owner uses the content several times.
const UsesKey = "uses"

// Uses returns how often the owner of a claim uses its content.
func Uses(claimed api.Pin) int {
	if !claimed.Defined() {
		return 0
	}
	n, _ := strconv.Atoi(claimed.Metadata[UsesKey]) // absent for one use
	return max(n, 1)
}
