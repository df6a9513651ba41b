package files

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"

	"github.com/ipfs/boxo/ipld/unixfs"
	"github.com/ipfs/boxo/mfs"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/consensus/authz"
)

// HandOver moves the entries of an account's own root into the root that another account uses, and
// counts them. A name that is taken gets a numeric suffix. The shared tree is not handed over.
func (f *Files) HandOver(ctx context.Context, from string, to authz.Owner) (int, error) {
	if err := authz.CheckOwner(ctx); err != nil {
		return 0, err
	}
	if from == "" {
		return 0, nil
	}
	to.MaxBytes = 0 // as for pins
	giver, empty := f.system(idOf(from)), unixfs.EmptyDirNode().Cid()
	for {
		base, err := giver.tree(ctx)
		if err != nil || base.Root == empty {
			return 0, err
		}
		moved, err := f.receive(authz.WithOwner(ctx, to), base.Root)
		if err == nil {
			_, err = giver.publish(ctx, base, empty)
		}
		if !errors.Is(err, consensus.ErrConflict) {
			return moved, err
		}
	}
}

// receive adds the entries of a directory to the root of the owner of ctx.
func (f *Files) receive(ctx context.Context, c cid.Cid) (added int, err error) {
	reading, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	given, err := f.openRoot(reading, c, f.opts.Node.DAG, nil,
		f.operationDAG(f.opts.Node.DAG, cancel))
	if err != nil {
		return 0, err
	}
	names, err := given.GetDirectory().ListNames(reading)
	if err = cmp.Or(context.Cause(reading), err); err != nil {
		return 0, err
	}
	nodes := make([]ipld.Node, len(names))
	for i, name := range names { // before the operation, because each read may be slow
		if nodes[i], err = entryOf(given.GetDirectory(), name); err != nil {
			return 0, err
		}
	}
	if err := f.Prepare(ctx, c); err != nil {
		return 0, err
	}
	root, end, err := f.Begin(ctx)
	if err != nil {
		return 0, err
	}
	for i, name := range names {
		if err = addEntry(root.GetDirectory(), name, nodes[i]); err != nil {
			break
		}
	}
	return len(names), errors.Join(err, end()(ctx))
}

// addEntry adds a node under a free name, unless an earlier attempt has done so.
func addEntry(to *mfs.Directory, name string, node ipld.Node) error {
	for n, as := 2, name; ; n++ {
		there, err := entryOf(to, as)
		if errors.Is(err, os.ErrNotExist) {
			return to.AddChild(as, node)
		}
		if err != nil || there.Cid() == node.Cid() {
			return err
		}
		as = fmt.Sprintf("%s-%d", name, n)
	}
}

func entryOf(dir *mfs.Directory, name string) (ipld.Node, error) {
	child, err := dir.Child(name)
	if err != nil {
		return nil, err
	}
	return child.GetNode()
}
