package moves

import (
	"context"
	"errors"
	"fmt"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/internal/webget"
	"github.com/underlay/underlay/peer/ipfs/dags"
)

// download fetches a pin's blocks from the gateways, and reports whether this peer then has them
// all. It fetches nothing if a member holds the pin, or if the cluster would refuse the pin.
func (r *run) download(ctx context.Context, pin clusterapi.Pin) (here bool, err error) {
	if r.checkComplete(ctx, pin) == nil {
		return true, nil
	}
	if r.heldByMember(ctx, pin) {
		return false, nil
	}
	if err := r.checkAccepted(ctx, pin); err != nil {
		return false, err
	}
	var tooLarge error
	for _, gateway := range r.request.Gateways {
		err = r.downloadFrom(ctx, gateway, pin)
		if err == nil {
			return true, nil
		}
		if ctx.Err() != nil || errors.As(err, new(fatalError)) {
			return false, err
		}
		if isTooLarge(err) {
			tooLarge = err
		}
	}
	// Content with an oversized block is refused, because its holders could never fetch that block.
	if tooLarge != nil {
		return false, tooLarge
	}
	r.note("no gateway has sent %s: %v", pin.Cid, err)
	return false, ctx.Err()
}

// heldByMember reports whether a member is known to have all blocks of a pin.
func (r *run) heldByMember(ctx context.Context, pin clusterapi.Pin) bool {
	old, err := r.o.State.Local().Get(ctx, pin.Cid)
	if err != nil || old.Mode != pin.Mode {
		return false
	}
	summaries, err := r.o.Pinset.Summaries(ctx, []clusterapi.Cid{pin.Cid})
	return err == nil && summaries[0].Held() > 0
}

// downloadFrom reads a CAR from a gateway. It accepts only blocks that an earlier block links to.
func (r *run) downloadFrom(ctx context.Context, gateway string, pin clusterapi.Pin) error {
	query := "format=car"
	if pin.MaxDepth == 0 {
		query += "&dag-scope=block"
	}
	url := webget.GatewayURL(gateway, pin.Cid.String(), query)
	source := &webSource{run: r, isGateway: true}
	body, err := source.getCAR(ctx, url, "application/vnd.ipld.car; version=1; order=dfs; dups=n")
	if err != nil {
		return err
	}
	defer body.Close()
	in, err := openCAR(body)
	if err != nil {
		return err
	}
	expected := make(map[string]bool)
	r.expect(ctx, expected, []cid.Cid{pin.Cid.Cid})
	err = importCAR(ctx, in, func(b blocks.Block) error {
		if !expected[string(b.Cid().Hash())] {
			return fmt.Errorf("block %s is not a part of it", b.Cid())
		}
		if err := r.store(ctx, b); err != nil {
			return err
		}
		links, err := dags.DecodeLinks(b)
		if err != nil {
			return err
		}
		r.expect(ctx, expected, links)
		return nil
	})
	if err != nil {
		return err
	}
	return r.checkComplete(ctx, pin)
}

// expect adds the hashes of CIDs to a set. It follows the links of inline blocks, because gateways
// leave those out.
func (r *run) expect(ctx context.Context, expected map[string]bool, cids []cid.Cid) {
	for _, c := range cids {
		expected[string(c.Hash())] = true
		if dags.IsInline(c) {
			// An error is ignored here, because checkComplete reports it after the download.
			below, _ := r.links(ctx, c)
			r.expect(ctx, expected, below)
		}
	}
}
