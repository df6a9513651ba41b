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

// earlierCounts is a value written by release 0.1, whose requests had no claims. It holds the
// pin's revision if the service created the pin. The next change to these requests deletes it.
type earlierCounts struct{ made, revision uint64 }

func earlierKey(c clusterapi.Cid) string { return space.PSA + "/c/" + c.String() }

func (d *draft) readEarlier(c clusterapi.Cid) (earlierCounts, error) {
	v, err := d.state.Value(d.ctx, earlierKey(c))
	if errors.Is(err, state.ErrNotFound) {
		return earlierCounts{}, nil
	}
	if err != nil {
		return earlierCounts{}, err
	}
	return decodeEarlier(v)
}

// decodeEarlier decodes a byte for the version, the number of requests, and the revision of the
// pin.
func decodeEarlier(v pinset.Value) (earlierCounts, error) {
	if len(v.Data) == 0 || v.Data[0] != 1 {
		return earlierCounts{}, fmt.Errorf("decode %s: version of %x is unknown to this program",
			v.Key, v.Data)
	}
	in := varint.Reader{Rest: v.Data[1:], Corrupt: consensus.ErrCorrupt}
	in.Uvarint() // the number of requests
	made := in.Uvarint()
	if in.Err != nil {
		return earlierCounts{}, fmt.Errorf("decode %s: %w", v.Key, in.Err)
	}
	if made == ^uint64(0) { // the pin was committed in the same entry
		made = v.Revision
	}
	return earlierCounts{made: made, revision: v.Revision}, nil
}
