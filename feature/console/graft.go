package console

import (
	"context"
	"fmt"
	"strings"
	"time"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	uio "github.com/ipfs/boxo/ipld/unixfs/io"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/ipfs/kubo/core"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/peer/pins"
)

// nodeBlocks reads and builds content on this peer's node.
type nodeBlocks struct {
	node   *core.IpfsNode
	pinset *pins.Pinset
}

// graftTimeout limits how long Graft waits for blocks that it must fetch from other members.
const graftTimeout = 20 * time.Second

// Graft stores a copy of the folder root, with the entry at path (such as /a/b) set to child. If
// child is cid.Undef, the entry is removed instead. The copy is safe from garbage collection until
// release is called.
func (b nodeBlocks) Graft(ctx context.Context, root cid.Cid, path string,
	child cid.Cid) (_ cid.Cid, release func(), err error) {
	var changed cid.Cid
	release, err = b.pinset.Stage(ctx,
		func(ctx context.Context, _ pins.Write, dag ipld.DAGService) ([]clusterapi.Cid, error) {
			ctx, cancel := context.WithTimeout(ctx, graftTimeout)
			defer cancel()
			folder, err := dag.Get(ctx, root)
			if err != nil {
				return nil, err
			}
			folder, err = graft(ctx, dag, folder, strings.TrimPrefix(path, "/"), child)
			if err != nil {
				return nil, err
			}
			changed = folder.Cid()
			return []clusterapi.Cid{clusterapi.NewCid(changed)}, nil
		})
	if err != nil {
		return cid.Undef, nil, fmt.Errorf("change %s in %s: %w", path, root, err)
	}
	return changed, release, nil
}

func graft(ctx context.Context, dag ipld.DAGService, folder ipld.Node, path string,
	child cid.Cid) (ipld.Node, error) {
	dir, err := uio.NewDirectoryFromNode(dag, folder)
	if err != nil {
		return nil, err
	}
	// An identity CID embeds its block and must stay small, so give the changed folder a SHA-256 CID.
	if folder.Cid().Prefix().MhType == multihash.IDENTITY {
		dir.SetCidBuilder(cid.V1Builder{Codec: cid.DagProtobuf, MhType: multihash.SHA2_256})
	}
	var entry ipld.Node
	name, rest, deeper := strings.Cut(path, "/")
	switch {
	case deeper:
		entry, err = dir.Find(ctx, name)
		if err == nil {
			entry, err = graft(ctx, dag, entry, rest, child)
		}
	case child.Defined():
		entry, err = dag.Get(ctx, child)
	default:
		err = dir.RemoveChild(ctx, name)
	}
	if err == nil && entry != nil {
		err = dir.AddChild(ctx, name, entry)
	}
	if err == nil {
		folder, err = dir.GetNode()
	}
	if err != nil {
		return nil, err
	}
	return folder, dag.Add(ctx, folder)
}
