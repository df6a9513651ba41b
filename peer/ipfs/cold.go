package ipfs

import (
	"context"

	"github.com/underlay/underlay/peer/ipfs/packs"
)

// serveCold runs the loops of the cold packs until ctx ends. Before the first upload it makes the
// repository one that release 0.7 refuses, because that would take cold packs for lost ones.
func (m *packMaintainer) serveCold(ctx context.Context, hooks packs.ColdHooks) {
	m.store.ServeCold(ctx, packs.ColdHooks{Owner: hooks.Owner,
		MayUpload: func(ctx context.Context) error {
			if err := hooks.MayUpload(ctx); err != nil {
				return err
			}
			return writeColdSpec(m.node.Repo.Path())
		}})
}
