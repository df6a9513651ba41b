package blocks

import (
	"context"

	block "github.com/ipfs/go-block-format"

	"github.com/underlay/underlay/internal/callopts"
)

// Kubo's commands and boxo's importers call the block store, the exchange and the pinner with only
// a context, so a write travels in its callOptions. All other code takes a pins.Write.

// Write is a running request that stores blocks. Package pins implements it.
type Write interface {
	// Overflow returns the space for blocks that do not fit into this store, or nil.
	Overflow() Overflow
	// NoteStored is called by the exchange with newly stored blocks. It must not block.
	NoteStored([]block.Block)
}

// WithWrite returns a context whose blocks belong to a write, and to no write that ctx had before.
func WithWrite(ctx context.Context, w Write) context.Context {
	return callopts.With(ctx, func(o *callOptions) { o.write = w })
}

// WriteOf returns the write of a context, or nil.
func WriteOf(ctx context.Context) Write { return optionsOf(ctx).write }

// WithoutOverflow returns a context that stores and reads blocks in this store only.
func WithoutOverflow(ctx context.Context) context.Context {
	if w := WriteOf(ctx); w != nil {
		return WithWrite(ctx, localWrite{w})
	}
	return ctx
}

// localWrite is a write without its overflow.
type localWrite struct{ Write }

// Overflow implements Write.
func (localWrite) Overflow() Overflow { return nil }
