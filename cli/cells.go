package cli

import (
	"cmp"
	"slices"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/human"
)

// DefaultCopies is the text for the number of copies of a bucket or name that uses the cluster's
// default.
const DefaultCopies = "default"

// CopiesColumn says whether a table of buckets or names includes its second-to-last column, the
// number of copies. The column is shown if any row overrides the cluster's default.
type CopiesColumn bool

// Cells returns the cells of a row, without the number of copies if that column is hidden.
func (shown CopiesColumn) Cells(all ...string) []string {
	if shown {
		return all
	}
	return slices.Delete(all, len(all)-2, len(all)-1)
}

// FormatCopies formats the number of copies of a bucket or a name.
func FormatCopies(copies *api.CopyRange) string {
	if copies == nil {
		return DefaultCopies
	}
	return human.Copies(copies.Min, copies.Max)
}

// RemovedBlocks returns the CIDs of the blocks that one peer's garbage collection has removed, and
// the text of its first error.
func RemovedBlocks(one clusterapi.RepoGC) (cids []string, fault string) {
	fault = ShortenDialError(one.Error)
	for _, key := range one.Keys {
		if key.Error == "" {
			cids = append(cids, key.Key.String())
		} else {
			fault = cmp.Or(fault, key.Error)
		}
	}
	return cids, fault
}
