package gateway

import (
	"context"
	"net/http"

	"github.com/ipfs/boxo/blockstore"
	boxo "github.com/ipfs/boxo/gateway"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/internal/httperr"
	"github.com/underlay/underlay/internal/readahead"
)

// Cold describes the blocks that the cluster keeps outside its disks. Every field may be nil.
type Cold struct {
	Hints readahead.Cold
	// Refuse marks a context whose reads of cold blocks fail at once.
	Refuse func(context.Context) context.Context
	// Identified marks a request with a key or from a listed address, which is exempt from the limit
	// on small cold blocks.
	Identified func(context.Context) context.Context
}

// local returns the function that reads blocks from the disk only. A request for a cold block thus
// takes a work slot.
func (c Cold) local(store blockstore.Blockstore) func(context.Context,
	cid.Cid) (blocks.Block, error) {
	if c.Refuse == nil {
		return store.Get
	}
	return func(ctx context.Context, id cid.Cid) (blocks.Block, error) {
		return store.Get(c.Refuse(ctx), id)
	}
}

// identify applies Cold.Identified to a request.
func (c Cold) identify(senders *visitors, r *http.Request) *http.Request {
	if c.Identified == nil || !senders.identify(r).countsAsKey() {
		return r
	}
	return r.WithContext(c.Identified(r.Context()))
}

// withBoxoStatus keeps the status of an unreadable block in boxo's handler, which knows only its
// own type of error.
func withBoxoStatus(b blocks.Block, err error) (blocks.Block, error) {
	if err != nil && httperr.Status(err) == http.StatusServiceUnavailable {
		err = boxo.NewErrorStatusCode(err, http.StatusServiceUnavailable)
	}
	return b, err
}
