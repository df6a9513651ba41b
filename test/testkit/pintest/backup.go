package pintest

import (
	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/peer/pins/backup"
)

// Unowned returns pins as a backup without owners has them.
func Unowned(pins ...clusterapi.Pin) []backup.Pin {
	all := make([]backup.Pin, len(pins))
	for i, p := range pins {
		all[i].Pin = p
	}
	return all
}
