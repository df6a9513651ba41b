package moves

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/blockstore"
	uio "github.com/ipfs/boxo/ipld/unixfs/io"
	"github.com/ipfs/boxo/mfs"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/peer/ipfs/dags"
	"github.com/underlay/underlay/peer/ipfs/kuborepo"
)

// filesPerChange is the maximum number of entries that one commit adds to the cluster's file tree.
const filesPerChange = 256

// repoBlockstore is a blockstore that, in a dry run, also reads from the source repository.
type repoBlockstore struct {
	blockstore.Blockstore
	r *run
}

func (b repoBlockstore) Get(ctx context.Context, c cid.Cid) (blocks.Block, error) {
	return b.r.block(ctx, c)
}

// adoptFiles links the entries of a repository's top folder into the cluster's top folder.
func (r *run) adoptFiles(ctx context.Context, state *kuborepo.State) error {
	dag := dags.LocalDAG(repoBlockstore{r.o.Node.Blockstore, r})
	entries, err := topFolder(ctx, dag, state)
	if err != nil {
		return r.report(ctx, "the files", "", err)
	}
	for some := range slices.Chunk(entries, filesPerChange) {
		var results []error
		err := r.retry(ctx, func() (err error) {
			results, err = r.link(ctx, dag, some)
			return err
		})
		if err != nil {
			return fmt.Errorf("adopt the files; repeating continues: %w", err)
		}
		for i, e := range some {
			err := results[i]
			known := errors.Is(err, os.ErrExist)
			if known || err == nil {
				r.count(&r.record.Files, known)
				err = r.checkComplete(ctx, clusterapi.PinCid(clusterapi.NewCid(e.Cid)))
			}
			if err := r.report(ctx, e.Cid.String(), "/"+e.Name, err); err != nil {
				return err
			}
		}
	}
	return nil
}

// topFolder returns the entries in the top folder of a repository's files.
func topFolder(ctx context.Context, dag ipld.DAGService, s *kuborepo.State) ([]*ipld.Link, error) {
	root, err := s.Files(ctx)
	if err != nil || !root.Defined() {
		return nil, err
	}
	node, err := dag.Get(ctx, root)
	if err != nil {
		return nil, err
	}
	dir, err := uio.NewDirectoryFromNode(dag, node)
	if err != nil {
		return nil, err
	}
	return dir.Links(ctx)
}

// topOfFiles returns the CIDs of the entries in the cluster's top folder.
func (r *run) topOfFiles(ctx context.Context) (map[cid.Cid]bool, error) {
	tree, release, err := r.o.Files.Read(ctx, false)
	if err != nil {
		return nil, err
	}
	defer release()
	all := make(map[cid.Cid]bool)
	err = tree.GetDirectory().ForEachEntry(ctx, func(e mfs.NodeListing) error {
		c, err := cid.Decode(e.Hash)
		if err != nil {
			return err
		}
		all[c] = true
		return nil
	})
	return all, err
}

// link adds entries to the cluster's top folder in one commit, and returns a result for each.
func (r *run) link(ctx context.Context, dag ipld.DAGService, entries []*ipld.Link) (
	results []error, err error) {
	root, end, err := r.o.Files.Begin(withAdoptAudit(ctx, "files"))
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		results = append(results, r.linkOne(ctx, dag, root.GetDirectory(), e))
	}
	commit := end()
	return results, commit(ctx)
}

// linkOne adds an entry to the top folder. It returns os.ErrExist if the folder already has an
// entry with that name and CID.
func (r *run) linkOne(ctx context.Context, dag ipld.DAGService, top *mfs.Directory,
	e *ipld.Link) error {
	old, err := top.Child(e.Name)
	if err == nil {
		node, err := old.GetNode()
		if err != nil {
			return err
		}
		if node.Cid() == e.Cid {
			return os.ErrExist
		}
		return errors.New("the cluster's files have other content there; give this another name with " +
			"\"ipfs files cp /ipfs/CID /NAME\"")
	}
	if !errors.Is(err, os.ErrNotExist) {
		return err
	}
	if err := r.checkSizes(ctx, clusterapi.PinCid(clusterapi.NewCid(e.Cid))); err != nil {
		return err
	}
	node, err := dag.Get(ctx, e.Cid)
	if err != nil || r.dry {
		return err
	}
	return top.AddChild(e.Name, node)
}
