package ipfs

import (
	"context"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/peer/ipfs/packs"
)

// Content that is added again is put only on the peer that receives it. Another holder with a
// suspect cold store therefore reads its copy before it confirms that. LocalPins.reads has the time
// at which a pin was last read, or the zero time if somebody waits for that.

const (
	// readValidFor is how long a copy that was read counts for acknowledgements.
	readValidFor = time.Minute
	// maxReads bounds the pins whose reads are remembered.
	maxReads = 1 << 14
)

func (p *LocalPins) isSuspect() bool {
	store, packed := p.store.(packStore)
	return packed && store.Tier().Suspect()
}

// Distrust reports whether a proven copy must be read before a write is acknowledged on it. The
// copy is then partial, and the caller has it fetched. The caller need not hold the CID's lock.
func (p *LocalPins) Distrust(c cid.Cid) bool {
	if !p.isSuspect() {
		return false
	}
	if at, _ := p.reads.Get(c); time.Since(at) < readValidFor {
		return false
	}
	p.reads.Add(c, time.Time{})
	p.proofs.setPartial(c)
	return true
}

func (p *LocalPins) isReadAwaited(c cid.Cid) bool {
	at, known := p.reads.Peek(c)
	return known && at.IsZero()
}

// isRepair reports whether the fetch of a pin promises nothing new. It then reads no stored block,
// or each of its attempts would download the whole pin.
func (p *LocalPins) isRepair(c cid.Cid) bool {
	return p.proofs.state(c, packs.Losses{}) == PartialCopy && !p.isReadAwaited(c)
}

// noteRead records the read of a pin that is about to enter the table, if it is new or awaited.
func (p *LocalPins) noteRead(ctx context.Context, c cid.Cid) {
	if !p.isSuspect() {
		return
	}
	status, _ := p.Status(ctx, c) // after a failure the pin is only read once more
	if status == clusterapi.IPFSPinStatusUnpinned || p.isReadAwaited(c) {
		p.reads.Add(c, time.Now())
	}
}
