package peer

import (
	"context"
	"errors"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/disk"
	"github.com/underlay/underlay/internal/syncs"
	"github.com/underlay/underlay/peer/ipfs"
)

// This file makes a peer with a sick disk step aside; see "Sick disks" in members/DESIGN.md.

// watchDisks judges the volumes until ctx ends, and passes the result on to the health checks.
func (p *Peer) watchDisks(ctx context.Context) error {
	wasSick := false
	p.disks.Serve(ctx, p.logger, func() {
		sick := p.disks.Err() != nil
		if sick || wasSick {
			p.opts.State.SetSickness(p.stepAsideReason())
		}
		if wasSick && !sick {
			p.reconciler.RetryReadOnly()
		}
		wasSick = sick
	})
	return nil
}

// stepAsideReason returns an error while this peer is sick and knows of a healthy member.
func (p *Peer) stepAsideReason() error {
	if p.members.Contacts.SteppedAside(p.ID()) {
		return p.disks.Err()
	}
	return nil
}

// SickVolumes returns the volumes of this peer that do not work. It never waits.
func (p *Peer) SickVolumes() []api.SickVolume { return p.disks.Sick() }

// diskUsage has the figures of a peer's reports that a hung disk can delay.
type diskUsage struct {
	repo   ipfs.RepoUsage
	blocks ipfs.Space
	pins   api.PinVitals
	volume disk.Space // of the data directory
	err    error      // why repo or blocks is unknown
}

func (p *Peer) openUsage(ctx context.Context) error {
	var measuring syncs.Gate
	p.usage = syncs.NewSampler(&measuring, disk.ReportTimeout, func() (u diskUsage) {
		var repoErr, blocksErr error
		u.pins = p.reconciler.Unfinished()
		u.repo, repoErr = p.connector.Usage(ctx)
		u.blocks, blocksErr = p.maintainer.Space()
		u.err = errors.Join(repoErr, blocksErr)
		if volume, _ := disk.Measure(p.opts.Dir); !volume.Unsized {
			u.volume = volume
		}
		return u
	})
	p.onClose("measurements of the disks", func() error {
		measuring.Close()
		return nil
	})
	return nil
}
