package peer

import (
	"bytes"
	"context"
	"crypto/sha256"
	"fmt"
	"os"
	"slices"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/internal/disk"
	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/peer/pins/reconcile"
)

// A clean stop saves the reconciler's checkpoint, so that the next start need not compare all pins.
// The file has a checksum, and then the binary CIDs. The checksum also covers everything that the
// checkpoint depends on. A crash, another release, a swapped volume or a new role thus voids it.
// A stop is clean only if every database has saved all its changes.

// checkpointSum returns the checksum for encoded CIDs. The peer's databases must be closed.
func (p *Peer) checkpointSum(cids []byte) []byte {
	hash := sha256.New()
	fmt.Fprintf(hash, "checkpoint 1 %s %t %x %x\n", p.identity.ID, p.opts.Edge,
		consensus.StateFingerprint(p.dir.Cluster()), ipfs.LocalPinsFingerprint(p.dir.IPFS()))
	hash.Write(cids)
	return hash.Sum(nil)
}

// readCheckpoint reads the checkpoint of the last stop, if it is valid. It must run before the
// databases are opened.
func (p *Peer) readCheckpoint(context.Context) error {
	raw, _ := os.ReadFile(p.dir.Checkpoint()) // without the file, all pins are compared
	if len(raw) < sha256.Size || !bytes.Equal(raw[:sha256.Size], p.checkpointSum(raw[sha256.Size:])) {
		return nil
	}
	found := new(reconcile.Checkpoint)
	for rest := raw[sha256.Size:]; len(rest) > 0; {
		length, c, err := cid.CidFromBytes(rest)
		if err != nil {
			return fmt.Errorf("read %s: %w; delete that file", p.dir.Checkpoint(), err)
		}
		found.Unsettled, rest = append(found.Unsettled, clusterapi.NewCid(c)), rest[length:]
	}
	p.checkpoint = found
	return nil
}

// takeCheckpoint returns the checkpoint of the last stop, unless blocks may have changed since.
func (p *Peer) takeCheckpoint() *reconcile.Checkpoint {
	found := p.checkpoint
	p.checkpoint = nil
	if !p.localPins.AllChecked() {
		return nil
	}
	return found
}

// saveCheckpoint saves the checkpoint, if there is one. The peer's databases must be closed.
func (p *Peer) saveCheckpoint() {
	if p.reconciler == nil {
		return
	}
	checkpoint := p.reconciler.Checkpoint()
	if checkpoint == nil {
		return
	}
	var cids []byte
	for _, c := range checkpoint.Unsettled {
		cids = append(cids, c.KeyString()...)
	}
	err := disk.WritePrivate(p.dir.Checkpoint(), slices.Concat(p.checkpointSum(cids), cids))
	if err != nil {
		p.logger.Warn("cannot save the checkpoint; the next start compares all pins", "error", err)
	}
}
