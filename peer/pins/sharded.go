package pins

import (
	"context"
	"errors"
	"fmt"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/consensus/pinset"
)

// errSharded reports a pin that only unpinSharded can remove.
var errSharded = errors.New("sharded content is made of several pins")

// unpinUnsharded is like unpinAndTrim, but fails with errSharded for sharded content.
func (p *Pinset) unpinUnsharded(ctx context.Context, e pinset.Entry) (pinset.Entry, error) {
	rest, err := p.unpinAndTrim(ctx, e)
	if err == nil && e.Pin.Type != clusterapi.DataType {
		err = errSharded
	}
	return rest, err
}

// unpinSharded removes the pins of content that release 0.1 added in shards: its root, each
// shard, and the list of shards.
func (p *Pinset) unpinSharded(ctx context.Context, pin clusterapi.Pin) error {
	if pin.Type != clusterapi.MetaType || pin.Reference == nil {
		return badPin("%s is a part of sharded content; unpin its root", pin.Cid)
	}
	list, err := p.o.DAG.Get(ctx, pin.Reference.Cid)
	if err != nil {
		return fmt.Errorf("find the shards of %s: %w", pin.Cid, err)
	}
	ops := []pinset.Op{pinset.UnpinOp(pin.Cid), pinset.UnpinOp(*pin.Reference)}
	seen := make(map[clusterapi.Cid]bool)
	for _, link := range list.Links() {
		if shard := clusterapi.NewCid(link.Cid); !seen[shard] { // identical shards share one pin
			seen[shard] = true
			ops = append(ops, pinset.UnpinOp(shard))
		}
	}
	// commitEach ignores a missing pin: a shard shared with other content may be unpinned already.
	return p.commitEach(ctx, ops)
}
