package peer

import (
	"context"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/peer/restore"
	"github.com/underlay/underlay/peer/shared/denylist"
)

// RestoreRequest describes a restore.
type RestoreRequest = restore.Request

// Accounts has the methods of the accounts feature that a restore needs.
type Accounts = restore.Accounts

// Restore restores a backup, or one item in it such as a bucket. It can also add the pins of an
// export from IPFS Cluster, see [restore.Run]. After an error it may be repeated.
func (p *Peer) Restore(ctx context.Context, r RestoreRequest) (api.Restored, error) {
	return restore.Run(ctx, restore.Cluster{State: p.consensus, Pins: p.pinset, Secrets: p.secrets,
		RuleProviders: []restore.RuleProvider{denylist.RestorePolicy{}, p.ipns, p.settings},
		NewDecrypter:  backupOpener, Now: p.Now}, r)
}
