package rpc

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"path"

	"github.com/ipfs/boxo/ipld/merkledag"
	uio "github.com/ipfs/boxo/ipld/unixfs/io"
	"github.com/ipfs/boxo/mfs"
	cmds "github.com/ipfs/go-ipfs-cmds"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/ipfs/kubo/core"
	"github.com/ipfs/kubo/core/commands/cmdenv"

	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/peer/shared/files/damage"
	"github.com/underlay/underlay/peer/shared/files/safewrite"
)

// failIfDamaged makes cat or get end with an error if it has read a damaged file. The output still
// goes to the client, who may salvage it.
func failIfDamaged(run cmds.Function) cmds.Function {
	return func(req *cmds.Request, res cmds.ResponseEmitter, env cmds.Environment) error {
		watch := new(damage.Watch)
		err := run(req, res, onNodeCopy(env, func(node *core.IpfsNode) error {
			node.DAG = watch.Sessions(node.DAG)
			node.Blockstore = watch.Store(node.Blockstore) // for an offline command
			return nil
		}))
		if watch.SawDamage() {
			return damage.ErrIncomplete
		}
		return err
	}
}

// readFile implements files/read, and ends with an error if the file is damaged. Kubo's command
// cannot be watched, and replaces a root by its only raw leaf. It still refuses all other paths.
func readFile(refuse cmds.Function) cmds.Function {
	return func(req *cmds.Request, res cmds.ResponseEmitter, env cmds.Environment) error {
		node, err := cmdenv.GetNode(env)
		if err != nil {
			return err
		}
		file, root := fileAt(node, req.Arguments[0])
		if file == nil {
			return refuse(req, res, env)
		}
		size, err := file.Size()
		offset, _ := req.Options["offset"].(int64)
		count, limited := req.Options["count"].(int64)
		switch { // with kubo's texts
		case err != nil:
			return err
		case offset < 0:
			return errors.New("cannot specify negative offset")
		case offset > size:
			return fmt.Errorf("offset was past end of file (%d > %d)", offset, size)
		case count < 0:
			return errors.New("cannot specify negative 'count'")
		case !limited:
			count = math.MaxInt64
		}
		content, err := openRange(req.Context, node, root, size, offset, count)
		if errors.Is(err, uio.ErrCantReadSymlinks) {
			return refuse(req, res, env)
		} else if err != nil {
			return err
		}
		if _, inBlocks := content.(*fileStream); inBlocks {
			res = sendDirectly(req, res)
		}
		return res.Emit(content)
	}
}

// openRange is damage.Read, with a fileStream for a regular file. Its session would bypass kubo's
// denylists.
func openRange(ctx context.Context, node *core.IpfsNode, root ipld.Node,
	size, offset, count int64) (io.Reader, error) {
	original := func() (io.Reader, error) { return damage.Read(ctx, node.DAG, root, offset, count) }
	regular := regularRoot(root, size)
	if regular == nil || ipfs.DenylistsOf(node) != nil {
		return original()
	}
	from := commandBlocks{ctx, node.Blockstore, merkledag.NewSession(ctx, node.DAG)}
	stream := from.openFile(regular, offset, count, original)
	return stream, stream.seek(offset)
}

// flushWithDamage keeps files/flush from replacing a damaged root by its only raw leaf. That would
// drop the root's bytes, and the rest would look whole.
func flushWithDamage(run cmds.Function) cmds.Function {
	return func(req *cmds.Request, res cmds.ResponseEmitter, env cmds.Environment) error {
		node, err := cmdenv.GetNode(env)
		if err != nil {
			return err
		}
		for _, at := range req.Arguments {
			if file, root := fileAt(node, at); file != nil && damage.In(root) {
				file.RawLeaves = false
			}
		}
		return run(req, res, env)
	}
}

// copyWithDamage is flushWithDamage for files/cp, which flushes its copy. source is nil if it is in
// the tree.
func (a *filesAPI) copyWithDamage(run cmds.Function, source ipld.Node) cmds.Function {
	return func(req *cmds.Request, res cmds.ResponseEmitter, env cmds.Environment) error {
		node, err := cmdenv.GetNode(env)
		if err != nil {
			return err
		}
		if source == nil {
			_, source = fileAt(node, req.Arguments[0])
		}
		if err := run(req, res, env); err != nil || source == nil || !damage.In(source) {
			return err
		}
		target := targetOf(req.Arguments[0], req.Arguments[1])
		return NoteFailure(req.Context, safewrite.SetRoot(a.files.DAG(), node.FilesRoot, target, source))
	}
}

// fileAt returns the file at a path of a node's tree, and its root. Both are nil if the lookup
// fails, which kubo's command then reports.
func fileAt(node *core.IpfsNode, at string) (*mfs.File, ipld.Node) {
	if !path.IsAbs(at) {
		return nil, nil
	}
	entry, _ := mfs.Lookup(node.FilesRoot, path.Clean(at))
	if file, ok := entry.(*mfs.File); ok {
		if root, err := file.GetNode(); err == nil {
			return file, root
		}
	}
	return nil, nil
}
