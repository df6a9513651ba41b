package files

import (
	"context"
	"fmt"
	"net/http"

	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/internal/httperr"
)

// checkMayGrow returns an error if the owner of ctx may not enlarge its files at all. The shared
// files count against no quota, so an owner with a quota can only rearrange or shrink them.
func checkMayGrow(ctx context.Context) error {
	if a := authz.OwnerOf(ctx); a.MaxBytes > 0 && a.FilesAccount() == "" {
		return httperr.Refusal(http.StatusInsufficientStorage, fmt.Errorf("over quota: your account is "+
			"limited to %d bytes (max_bytes), so it may not enlarge the shared files, which count against "+
			"no quota", a.MaxBytes))
	}
	return nil
}

// checkGrowth refuses an operation that has made the files larger than its owner is allowed. A
// tenant's files and pins together must fit its quota. size is their new size.
func (s *fileSystem) checkGrowth(ctx context.Context, old cid.Cid, size uint64) error {
	who := authz.OwnerOf(ctx)
	if who.MaxBytes == 0 {
		return nil
	}
	before, err := readRoot(s.ctx, s.opts.Node.DAG, old)
	if err != nil {
		return fmt.Errorf("read the root directory of the files: %w", err)
	}
	was, err := before.Size()
	if err != nil {
		return fmt.Errorf("measure the files: %w", err)
	}
	if size <= was {
		return nil
	}
	if err := checkMayGrow(ctx); err != nil {
		return err
	}
	pinned, err := s.opts.Consensus.UsageWithInterim(ctx, who.Name)
	if err == nil && (size > who.MaxBytes || pinned.Bytes > who.MaxBytes-size) {
		return fmt.Errorf("all files together must fit beside the pins: %w",
			s.opts.Consensus.Quotas.OverBytes(who, size))
	}
	return err
}
