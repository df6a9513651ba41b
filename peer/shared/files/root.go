package files

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	"github.com/ipfs/boxo/mfs"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/peer/ipfs/importconf"
)

// rootTimeout bounds the search for the root directory.
const rootTimeout = 5 * time.Second

// openRoot opens the directory as the root of a file system, as kubo does for its own. It fetches
// missing blocks until ctx ends. It reads c from nodes, and the root uses dag. A root that can be
// flushed needs publish, and must be closed.
func (f *Files) openRoot(ctx context.Context, c cid.Cid, nodes ipld.NodeGetter, publish mfs.PubFunc,
	dag ipld.DAGService) (*mfs.Root, error) {
	conf, err := f.opts.Node.Repo.Config()
	if err != nil {
		return nil, fmt.Errorf("read IPFS configuration: %w", err)
	}
	options, err := conf.Import.MFSRootOptions()
	if err != nil {
		return nil, fmt.Errorf("read the settings of files: %w", err)
	}
	node, err := findRoot(ctx, nodes, c)
	if errors.Is(err, errBlockTimeout) || ipld.IsNotFound(err) {
		err = fmt.Errorf("%w; %s", err, lostRootRemedy)
	}
	if err != nil {
		return nil, fmt.Errorf("read the root directory %s of the files: %w", c, err)
	}
	directory, ok := node.(*merkledag.ProtoNode)
	if !ok {
		return nil, fmt.Errorf("read the root directory %s of the files: %w", c, merkledag.ErrNotProtobuf)
	}
	settings := importconf.Of(conf)
	// It gets no provider, because package publicnet announces committed trees.
	root, err := mfs.NewRoot(ctx, settings.DAG(dag), directory, publish, nil,
		append(options, settings.RootOptions()...)...)
	if err != nil {
		return nil, fmt.Errorf("open the root directory %s of the files: %w", c, err)
	}
	return root, nil
}

// lostRootRemedy is the advice for a tree whose root block no peer sends.
const lostRootRemedy = "if it is lost, adopt an export that has it, or replace all files with " +
	"POST /api/v0/files/chroot?confirm=true&arg=CID (without arg: an empty directory)"

// findRoot reads a root directory within rootTimeout.
func findRoot(ctx context.Context, nodes ipld.NodeGetter, c cid.Cid) (ipld.Node, error) {
	search, cancel := context.WithTimeout(ctx, rootTimeout)
	defer cancel()
	node, err := readRoot(search, nodes, c)
	if err != nil && search.Err() != nil && ctx.Err() == nil {
		return nil, errBlockTimeout
	}
	return node, err
}

// readRoot reads a root directory. The empty one of a new tree may not be stored.
func readRoot(ctx context.Context, nodes ipld.NodeGetter, c cid.Cid) (ipld.Node, error) {
	if empty := unixfs.EmptyDirNode(); c == empty.Cid() {
		return empty, nil
	}
	return nodes.Get(ctx, c)
}

// publishNothing replaces kubo's publisher of roots, which would silently retry forever. This
// package commits roots itself.
func publishNothing(context.Context, cid.Cid) error { return nil }
