package peer

import (
	"context"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/peer/restore"
	"github.com/underlay/underlay/peer/shared/denylist"
)

// RestoreRequest describes a restore.
type RestoreRequest = restore.Request

// Accounts is the part of the feature for accounts that a restore needs.
type Accounts = restore.Accounts

// Restore restores a backup or one thing in it, or adds the pins of an export from IPFS Cluster,
// see [restore.Run]. After an error it may be repeated.
func (p *Peer) Restore(ctx context.Context, r RestoreRequest) (wire.Restored, error) {
	return restore.Run(ctx, restore.Cluster{State: p.consensus, Pins: p.pinset, Secrets: p.secrets,
		Keepers:  []restore.Keeper{denylist.Keeper{}, p.ipns, p.settings},
		Revealer: backupOpener, Now: p.Now}, r)
}
