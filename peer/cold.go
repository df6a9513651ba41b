package peer

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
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

func (p *Peer) coldHooks() packs.ColdHooks {
	return packs.ColdHooks{MayUpload: p.mayUploadCold,
		VerifyEvery: func() time.Duration { return p.tuning.Load().VerifyEvery },
		Owner:       func(context.Context) (cluster, peer string) { return p.ColdCluster(), p.opts.Name }}
}

// mayUploadCold refuses uploads before this peer has its cluster, and to an unsuitable place.
func (p *Peer) mayUploadCold(ctx context.Context) error {
	for time.Since(p.started) < coldStartWait && p.Ready() != nil {
		if !syncs.Sleep(ctx, 50*time.Millisecond) {
			return ctx.Err()
		}
	}
	// A peer that was ready once has this finish in its state, and needs no leader to upload.
	if err := p.Ready(); err != nil && !capability.Finished(ctx, p.consensus, capability.Previous) {
		return fmt.Errorf("nothing is uploaded before this peer has its cluster: %w", err)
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
		ArchivedPacks: c.ArchivedPacks, Expires: c.Expires, OtherDisk: c.OtherDisk, Bounded: c.Bounded,
		Suspect: c.Suspect}
	if c.Doubt != nil {
		v.Doubt = c.Doubt.Error()
	}
	if c.Failure != nil {
		v.Failure = c.Failure.Error()
	}
	return v
}
