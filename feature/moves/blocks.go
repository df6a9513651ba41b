package moves

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/verifcid"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/peer/ipfs/carfile"
)

// walk calls visit once for each block of a pin, depth first. visit returns the block's links.
func walk(ctx context.Context, pin api.Pin, visit func(cid.Cid) ([]cid.Cid, error)) error {
	if pin.MaxDepth == 0 {
		_, err := visit(pin.Cid.Cid)
		return err
	}
	return ipfs.Walk(ctx, pin.Cid.Cid, cid.NewSet().Visit, visit)
}

func isInline(c cid.Cid) bool { return c.Prefix().MhType == multihash.IDENTITY }

// block returns a block of this peer. A dry run also looks in the source repository, which is not
// part of the store.
func (r *run) block(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	if r.dry && r.repo != nil {
		if data, err := r.repo.Get(c.Hash()); err == nil {
			if sum, err := c.Prefix().Sum(data); err == nil && sum.Equals(c) {
				return blocks.NewBlockWithCid(data, c)
			}
		}
	}
	return r.o.Node.Blockstore.Get(ctx, c)
}

// links returns the links of a block that this peer has, or would have after a dry run.
func (r *run) links(ctx context.Context, c cid.Cid) ([]cid.Cid, error) {
	if links, ok := r.dryLinks.Load(string(c.Hash())); ok {
		return links.([]cid.Cid), nil
	}
	if c.Type() == cid.Raw {
		if here, err := r.o.Node.Blockstore.Has(ctx, c); here || err != nil {
			return nil, err
		}
	}
	b, err := r.block(ctx, c)
	if err != nil {
		return nil, missing{fmt.Errorf("block %s is missing or damaged", c)}
	}
	return ipfs.DecodeLinks(b)
}

// checkComplete returns nil if this peer has all blocks of a pin.
func (r *run) checkComplete(ctx context.Context, pin api.Pin) error {
	if held, err := r.o.Local.Has(ctx, pin); held || err != nil {
		return err
	}
	return walk(ctx, pin, func(c cid.Cid) ([]cid.Cid, error) { return r.links(ctx, c) })
}

// store stores a block, unless it is here.
func (r *run) store(ctx context.Context, b blocks.Block) error {
	if err := verifcid.ValidateCid(verifcid.DefaultAllowlist, b.Cid()); err != nil {
		return fmt.Errorf("block %s: %w", b.Cid(), err)
	}
	if here, err := r.o.Node.Blockstore.Has(ctx, b.Cid()); here || err != nil {
		return err
	}
	if r.dry {
		links, err := ipfs.DecodeLinks(b)
		if _, again := r.dryLinks.LoadOrStore(string(b.Cid().Hash()), links); again || err != nil {
			return err
		}
	} else if err := r.o.Node.Blocks.AddBlock(ctx, b); err != nil {
		return fatal{fmt.Errorf("store block %s: %w", b.Cid(), err)}
	}
	r.copied(len(b.RawData()))
	return nil
}

// openCAR reads the header of a CAR file.
func openCAR(file io.Reader) (*carfile.File, error) {
	in, err := carfile.Open(file)
	if err != nil {
		return nil, fmt.Errorf("it is not a CAR file: %w", err)
	}
	return in, nil
}

// importCAR imports the blocks of a file, and names the remedy if it is truncated.
func importCAR(ctx context.Context, in *carfile.File, store func(blocks.Block) error) error {
	_, err := in.Import(ctx, store)
	bad, ok := errors.AsType[*carfile.BlockError](err)
	if ok && errors.Is(bad, io.ErrUnexpectedEOF) {
		return fmt.Errorf("it is truncated in block %d; copy or download it again", bad.Number)
	}
	return err
}

// download fetches a pin from the gateways, unless a member holds it. It reports whether this peer
// has all blocks.
func (r *run) download(ctx context.Context, pin api.Pin) (here bool, err error) {
	if r.checkComplete(ctx, pin) == nil {
		return true, nil
	}
	if old, err := r.o.State.Local().Get(ctx, pin.Cid); err == nil && old.Mode == pin.Mode {
		if s, err := r.o.Pinset.Summaries(ctx, []api.Cid{pin.Cid}); err == nil && s[0].Held() > 0 {
			return false, nil
		}
	}
	for _, gateway := range r.request.Gateways {
		if err = r.downloadFrom(ctx, gateway, pin); err == nil || errors.As(err, new(fatal)) {
			return err == nil, err
		}
	}
	r.note("no gateway has sent %s: %v", pin.Cid, err)
	return false, ctx.Err()
}

// downloadFrom accepts only blocks that an earlier one links to.
func (r *run) downloadFrom(ctx context.Context, gateway string, pin api.Pin) error {
	url := strings.TrimSuffix(strings.TrimSuffix(gateway, "/"), "/ipfs") + "/ipfs/" +
		pin.Cid.String() + "?format=car"
	if pin.MaxDepth == 0 {
		url += "&dag-scope=block"
	}
	body, err := r.get(ctx, url, "", "application/vnd.ipld.car; version=1; order=dfs; dups=n")
	if err != nil {
		return err
	}
	defer body.Close()
	in, err := openCAR(body)
	if err != nil {
		return err
	}
	linked := make(map[string]bool)
	var expect func(...cid.Cid)
	expect = func(cids ...cid.Cid) {
		for _, c := range cids {
			if linked[string(c.Hash())] = true; isInline(c) { // gateways leave these out
				below, _ := r.links(ctx, c) // checkComplete reports the error
				expect(below...)
			}
		}
	}
	expect(pin.Cid.Cid)
	if err := importCAR(ctx, in, func(b blocks.Block) error {
		if !linked[string(b.Cid().Hash())] {
			return fmt.Errorf("block %s is not a part of it", b.Cid())
		}
		links, err := ipfs.DecodeLinks(b)
		expect(links...)
		return errors.Join(err, r.store(ctx, b))
	}); err != nil {
		return err
	}
	return r.checkComplete(ctx, pin)
}
