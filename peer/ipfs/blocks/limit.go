package blocks

import (
	"context"
	"fmt"
	"net/http"

	"github.com/ipfs/boxo/blockstore"
	block "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
)

// MaxSize is the size of the largest block that a peer accepts, and that members copy to each
// other. Every block is held in memory as a whole, many at a time. Bitswap promises only 2 MiB, but
// old nodes wrote large folders as single blocks.
const MaxSize = 32 << 20

// TooLargeError reports a block of more than MaxSize bytes.
type TooLargeError struct{ Cid cid.Cid }

// Error implements error.
func (e TooLargeError) Error() string {
	return fmt.Sprintf("block %s is too large: peers copy blocks of up to %d MiB; split its content "+
		"into smaller blocks", e.Cid, MaxSize>>20)
}

// HTTPStatus is the status of a response that reports the error.
func (TooLargeError) HTTPStatus() int { return http.StatusRequestEntityTooLarge }

// BackupBlock is a block from a backup. It is stored whatever its size, because releases before 0.4
// have accepted larger blocks than MaxSize.
type BackupBlock struct{ block.Block }

// CheckSize returns a TooLargeError for a block of more than MaxSize bytes.
func CheckSize(c cid.Cid, size int) error {
	if size > MaxSize {
		return TooLargeError{c}
	}
	return nil
}

func checkNew(b block.Block) error {
	if _, saved := b.(BackupBlock); saved {
		return nil
	}
	return CheckSize(b.Cid(), len(b.RawData()))
}

// WithLimit returns a blockstore that refuses to store blocks that fail CheckSize. It still reads
// those that are there.
func WithLimit(below blockstore.Blockstore) blockstore.Blockstore { return sizeLimitStore{below} }

type sizeLimitStore struct{ blockstore.Blockstore }

// Put implements blockstore.Blockstore.
func (l sizeLimitStore) Put(ctx context.Context, b block.Block) error {
	if err := checkNew(b); err != nil {
		return err
	}
	return l.Blockstore.Put(ctx, b)
}

// PutMany implements blockstore.Blockstore. It stores none of the blocks if one is too large.
func (l sizeLimitStore) PutMany(ctx context.Context, all []block.Block) error {
	for _, b := range all {
		if err := checkNew(b); err != nil {
			return err
		}
	}
	return l.Blockstore.PutMany(ctx, all)
}
