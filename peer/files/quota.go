package files

import (
	"context"
	"fmt"
	"net/http"

	"github.com/underlay/underlay/consensus"
)

// overQuota refuses to make the shared files larger. They belong to all and count for none. So an
// owner with a quota can only rearrange them or make them smaller.
type overQuota struct{ account consensus.Owner }

// Error implements error.
func (e overQuota) Error() string {
	return fmt.Sprintf("over quota: %s may keep %d bytes (max_bytes); the files count for nobody, "+
		"so it may not make them larger",
		e.account.Name, e.account.MaxBytes)
}

// HTTPStatus is the status of the APIs' answer.
func (overQuota) HTTPStatus() int { return http.StatusInsufficientStorage }

// limited returns an error if the owner of ctx may not make its files larger at all.
func limited(ctx context.Context) error {
	if a := consensus.OwnerOf(ctx); a.MaxBytes > 0 && a.Files() == "" {
		return overQuota{a}
	}
	return nil
}

// checkGrowth refuses an operation that has made the files larger than its owner may. A tenant's
// files must fit into its quota beside its pins. The caller has the turn.
func (s *system) checkGrowth(ctx context.Context, w *writer) error {
	who := consensus.OwnerOf(ctx)
	if who.MaxBytes == 0 {
		return nil
	}
	after, err := w.root.GetDirectory().GetNode()
	if err != nil {
		return fmt.Errorf("store the root directory of the files: %w", err)
	}
	before, err := s.directory(s.ctx, w.next)
	if err != nil {
		return fmt.Errorf("read the root directory of the files: %w", err)
	}
	was, err := before.Size()
	if err != nil {
		return fmt.Errorf("measure the files: %w", err)
	}
	is, err := after.Size()
	if err != nil || is <= was {
		return err
	}
	if err := limited(ctx); err != nil {
		return err
	}
	pinned, err := s.opts.Consensus.Usage(ctx, who.Name)
	if err == nil && (is > who.MaxBytes || pinned.Bytes > who.MaxBytes-is) {
		return s.opts.Consensus.OverBytes(who, is)
	}
	return err
}
