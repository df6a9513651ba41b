package records

import (
	"strconv"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
)

// Use adds or removes one reference from an owner's records to content.
type Use struct {
	Cid     clusterapi.Cid
	Name    string // the name of the pin
	Release bool   // removes the reference
	// Relabel adds no reference. It gives the claim this name, and charges it to the current payer.
	Relabel bool
	// Uploaded removes the caller's claim on the content if it expires within an hour anyway: it only
	// protected an upload.
	Uploaded bool
	// Supersedes says that readers will get this content instead of other content, although the
	// commit may release none. Previous implies it.
	Supersedes bool
	// Previous, if defined, is the preceding version of this content. The two share most of their
	// blocks, so they stay with the same holders.
	Previous clusterapi.Cid
	// CopiesOf, if set, names the owner of a resource's claims. If that owner has its own number of
	// copies, a new claim gets that number too.
	CopiesOf string
}

// UsesKey is the metadata key for a claim's reference count, set if there are several references.
const UsesKey = "uses"

// Uses returns how many references the owner of a claim has to its content.
func Uses(claimed clusterapi.Pin) int {
	if !claimed.Defined() {
		return 0
	}
	n, _ := strconv.Atoi(claimed.Metadata[UsesKey]) // absent for one use
	return max(n, 1)
}
