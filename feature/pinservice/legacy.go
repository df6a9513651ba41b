package pinservice

import (
	"errors"
	"fmt"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs-cluster/ipfs-cluster/state"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/pinset"
	"github.com/underlay/underlay/consensus/space"
	"github.com/underlay/underlay/internal/varint"
)

// legacyCounts is a value written by release 0.1, whose requests had no claims. It holds the
// pin's revision if the service created the pin. The next change to these requests deletes it.
type legacyCounts struct{ pinRevision, revision uint64 }

func legacyKey(c clusterapi.Cid) string { return space.PSA + "/c/" + c.String() }

func (d *draft) readLegacy(c clusterapi.Cid) (legacyCounts, error) {
	v, err := d.state.Value(d.ctx, legacyKey(c))
	if errors.Is(err, state.ErrNotFound) {
		return legacyCounts{}, nil
	}
	if err != nil {
		return legacyCounts{}, err
	}
	return decodeLegacy(v)
}

// decodeLegacy decodes a byte for the version, the number of requests, and the revision of the
// pin.
func decodeLegacy(v pinset.Value) (legacyCounts, error) {
	if len(v.Data) == 0 || v.Data[0] != 1 {
		return legacyCounts{}, fmt.Errorf("decode %s: version of %x is unknown to this program",
			v.Key, v.Data)
	}
	in := varint.Reader{Rest: v.Data[1:], Corrupt: consensus.ErrCorrupt}
	in.Uvarint() // the number of requests
	made := in.Uvarint()
	if in.Err != nil {
		return legacyCounts{}, fmt.Errorf("decode %s: %w", v.Key, in.Err)
	}
	if made == ^uint64(0) { // the pin was committed in the same entry
		made = v.Revision
	}
	return legacyCounts{pinRevision: made, revision: v.Revision}, nil
}
