package peer

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"time"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/consensus/capability"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/peer/ipfs/packs"
)

// coldStartWait is how long a starting peer may look for its cluster, or found one, before that
// counts as a failure of its uploads.
const coldStartWait = 10 * time.Second

var errColdNeedsUpgrade = errors.New("nothing is uploaded before the upgrade is finished; run " +
	"\"underlay upgrade finish\"")

func (p *Peer) coldHooks() packs.ColdHooks {
	return packs.ColdHooks{MayUpload: p.mayUploadCold,
		VerifyEvery: func() time.Duration { return p.tuning.Load().VerifyEvery },
		Owner:       func(context.Context) (cluster, peer string) { return p.ColdCluster(), p.opts.Name }}
}

// mayUploadCold refuses uploads while a rollback is possible, and to an unsuitable place.
func (p *Peer) mayUploadCold(ctx context.Context) error {
	finished := func() bool { return capability.Finished(ctx, p.consensus, capability.SavedStops) }
	for time.Since(p.started) < coldStartWait && (p.Ready() != nil || !finished()) {
		if !syncs.Sleep(ctx, 50*time.Millisecond) {
			return ctx.Err()
		}
	}
	if !finished() {
		if err := p.Ready(); err != nil {
			return fmt.Errorf("nothing is uploaded before this peer has its cluster: %w", err)
		}
		return errColdNeedsUpgrade
	}
	if p.opts.CheckCold == nil {
		return nil
	}
	return p.opts.CheckCold(ctx)
}

// ColdCluster returns the name under which this cluster's stores are marked in a place. It survives
// a change of the secret, and does not reveal it.
func (p *Peer) ColdCluster() string {
	sum := sha256.Sum256(append([]byte("underlay cold stores of "), p.secrets.First()...))
	return hex.EncodeToString(sum[:8])
}

// coldVitals returns nil for a peer without cold packs.
func coldVitals(c *ipfs.ColdSpace) *api.ColdVitals {
	if c == nil {
		return nil
	}
	v := &api.ColdVitals{Store: c.Store, Place: c.Place, Max: uint64(c.Max), Bytes: uint64(c.Bytes),
		Waiting: uint64(c.Waiting), Retired: uint64(c.Retired), DiskUsed: uint64(c.DiskUsed),
		DiskMax: uint64(c.DiskMax), Listed: c.Listed, AbsentPacks: c.AbsentPacks,
		ArchivedPacks: c.ArchivedPacks, Expires: c.Expires, OtherDisk: c.OtherDisk}
	if c.Doubt != nil {
		v.Doubt = c.Doubt.Error()
	}
	if c.Failure != nil {
		v.Failure = c.Failure.Error()
	}
	return v
}
