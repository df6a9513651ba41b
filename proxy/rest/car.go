package rest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"strconv"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/files"
	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/peer/ipfs/carfile"
)

// takeBase returns the base of an upload in the format api.FormatChanges, and changes that format
// to car. The CID is undefined for other formats.
func takeBase(options url.Values) (clusterapi.Cid, error) {
	if options.Get("format") != api.FormatChanges {
		if options.Has("base") {
			return clusterapi.CidUndef, badRequest("parameter base needs format=%s", api.FormatChanges)
		}
		return clusterapi.CidUndef, nil
	}
	base, err := clusterapi.DecodeCid(options.Get("base"))
	if err != nil {
		return clusterapi.CidUndef, badRequest("parameter base invalid: %w", err)
	}
	if noPin, _ := strconv.ParseBool(options.Get("no-pin")); noPin { // addParams checks the value
		return clusterapi.CidUndef, badRequest("parameters base and no-pin exclude each other")
	}
	options.Set("format", "car")
	return base, nil
}

// storeCARs stores the blocks of CAR files, pins their roots, and then emits the roots.
func (u *uploadSession) storeCARs(ctx context.Context, dir files.Directory,
	emit func(api.Added) error) error {
	var added []api.Added
	it := dir.Entries()
	for it.Next() {
		file := files.ToFile(it.Node())
		if file == nil {
			return badRequest("%s is not a file", it.Name())
		}
		roots, err := u.storeCAR(ctx, it.Name(), file)
		if err != nil {
			return err
		}
		added = append(added, roots...)
	}
	if err := it.Err(); err != nil {
		return err
	}
	if len(added)+len(u.rootless) == 0 {
		return errNoFile
	}
	if err := u.flush(); err != nil {
		return err
	}
	if err := u.checkStrays(ctx, added); err != nil {
		return err
	}
	if len(added) == 0 { // clients expect a line
		return emitAll(u.rootless, emit)
	}
	for i, o := range added {
		u.roots = append(u.roots, o.Cid)
		if u.base.Defined() { // the pin completes it, and chooses the holders
			added[i].Allocations = nil
			continue
		}
		whole, err := u.cluster.Whole(ctx, u.write, o.Cid)
		if err != nil {
			return fmt.Errorf("look for the blocks below %s: %w", o.Cid, err)
		}
		added[i].Incomplete = !whole
	}
	if err := u.pin(ctx); err != nil {
		return err
	}
	return emitAll(added, emit)
}

// storeCAR stores the blocks of one CAR file, of version 1 or 2, and returns its roots.
func (u *uploadSession) storeCAR(ctx context.Context, name string,
	file io.Reader) (roots []api.Added, err error) {
	in, err := carfile.Open(file)
	if err != nil {
		return nil, badRequest("%s is not a CAR file: %w", name, err)
	}
	tracked := len(in.Roots) == 0 && !u.params.NoPin
	if tracked && len(u.rootless) == 0 {
		if u.unheld, err = u.cluster.UnheldPins(ctx); err != nil {
			return nil, err
		}
	}
	sizes := make(map[cid.Cid]uint64)
	for _, root := range in.Roots {
		sizes[root] = 0
	}
	totals, err := in.Import(ctx, func(block blocks.Block) error {
		if _, root := sizes[block.Cid()]; root {
			sizes[block.Cid()] = fileSize(block)
		}
		if tracked {
			u.strays.Add(name, block.Cid())
		}
		if err := u.Add(ctx, &merkledag.RawNode{Block: block}); err != nil {
			return fmt.Errorf("store block %s: %w", block.Cid(), err)
		}
		return nil
	})
	if bad, ok := errors.AsType[*carfile.BlockError](err); ok {
		return nil, badRequest("block %d of %s: %w", bad.Number, name, bad.Err)
	}
	if err != nil {
		return nil, err
	}
	if totals.Blocks == 0 && !u.base.Defined() {
		return nil, badRequest("the CAR file %s has no blocks", name)
	}
	if len(in.Roots) == 0 {
		u.rootless = append(u.rootless, api.Added{AddedOutput: clusterapi.AddedOutput{
			Name: name, Cid: clusterapi.NewCid(cid.MustParse(carfile.Placeholder)), Bytes: totals.Bytes,
		}})
	}
	for _, root := range in.Roots {
		roots = append(roots, api.Added{AddedOutput: clusterapi.AddedOutput{
			Name: name, Cid: clusterapi.NewCid(root), Bytes: totals.Bytes, Size: sizes[root],
			Allocations: u.holders,
		}})
	}
	return roots, nil
}

// checkStrays refuses an upload if a file without a root has blocks that neither its roots nor an
// earlier pin keep.
func (u *uploadSession) checkStrays(ctx context.Context, added []api.Added) error {
	for _, o := range added {
		if _, err := u.strays.MarkReachable(ctx, o.Cid.Cid, u.cluster.StoredLinks); err != nil {
			return err
		}
	}
	for _, root := range u.unheld {
		if _, err := u.cluster.Supply(ctx, root, &u.strays); err != nil {
			return err
		}
	}
	if left := u.strays.Remaining(ctx, u.cluster.StoredLinks); len(left) > 0 {
		return badRequest("the CAR file %s: %w; upload it together with the file that has the root, "+
			"or with no-pin=true and pin the root afterwards", left[0].File, left[0])
	}
	return nil
}

// fileSize returns the size of the file or directory with this root block; 0: it is neither.
func fileSize(block blocks.Block) uint64 {
	node, err := merkledag.DecodeProtobufBlock(block)
	if err != nil {
		return 0
	}
	file, err := unixfs.ExtractFSNode(node)
	if err != nil {
		return 0
	}
	return file.FileSize()
}
