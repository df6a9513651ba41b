package cli

import (
	"context"
	"errors"
	"io"
	"net/url"
	"os"

	"github.com/ipfs-cluster/ipfs-cluster/adder"
	"github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/files"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	car "github.com/ipld/go-car/v2"
	"github.com/ipld/go-car/v2/storage"
	"github.com/libp2p/go-libp2p/core/peer"
	"github.com/multiformats/go-multihash"
)

// changeFile is a temporary CAR file with the new blocks of a version. Close removes it.
type changeFile struct {
	io.Reader
	file *os.File
	size uint64
}

// Close implements io.Closer. It may be called twice.
func (f *changeFile) Close() error {
	_ = f.file.Close() // nothing of it is kept
	return os.RemoveAll(f.file.Name())
}

// findChanges builds the DAG of a file or folder with the peer's own adder, so it gets the CID of a
// full upload with these options. It keeps the blocks that are not known.
func findChanges(ctx context.Context, content files.Directory, options url.Values,
	known []string) (_ *changeFile, err error) {
	params, err := api.AddParamsFromQuery(options)
	if err != nil {
		return nil, err
	}
	file, err := os.CreateTemp("", "underlay-*.car")
	if err != nil {
		return nil, err
	}
	changes := &changeFile{Reader: file, file: file}
	defer func() {
		if err != nil {
			err = errors.Join(err, changes.Close())
		}
	}()
	// The header comes first, so a CID of the same length stands in for the root.
	standIn, err := cid.V1Builder{Codec: cid.Raw, MhType: multihash.SHA2_256}.Sum(nil)
	if err != nil {
		return nil, err
	}
	filter := &newBlocks{known: make(map[string]bool, len(known))}
	for _, c := range known {
		filter.known[c] = true
	}
	filter.to, err = storage.NewWritable(file, []cid.Cid{standIn}, car.WriteAsCarV1(true),
		car.UseWholeCIDs(true))
	if err != nil {
		return nil, err
	}
	root, err := adder.New(filter, params, nil).FromFiles(ctx, content)
	if err != nil {
		return nil, err
	}
	if err := car.ReplaceRootsInFile(file.Name(), []cid.Cid{root.Cid}); err != nil {
		return nil, err
	}
	info, err := file.Stat()
	if err != nil {
		return nil, err
	}
	changes.size = uint64(info.Size())
	_, err = file.Seek(0, io.SeekStart)
	return changes, err
}

// newBlocks receives the blocks from an adder, and writes the unknown ones to a CAR file.
type newBlocks struct {
	adder.BaseDAGService
	known map[string]bool
	to    storage.WritableCar
}

// Add implements ipld.DAGService.
func (n *newBlocks) Add(ctx context.Context, node ipld.Node) error {
	if n.known[node.Cid().String()] {
		return ctx.Err()
	}
	return n.to.Put(ctx, node.Cid().KeyString(), node.RawData())
}

// AddMany implements ipld.DAGService.
func (n *newBlocks) AddMany(ctx context.Context, nodes []ipld.Node) error {
	for _, node := range nodes {
		if err := n.Add(ctx, node); err != nil {
			return err
		}
	}
	return nil
}

// Finalize implements adder.ClusterDAGService.
func (n *newBlocks) Finalize(_ context.Context, root api.Cid) (api.Cid, error) {
	return root, n.to.Finalize()
}

// Allocations implements adder.ClusterDAGService.
func (*newBlocks) Allocations() []peer.ID { return nil }

// Close implements adder.ClusterDAGService.
func (*newBlocks) Close() error { return nil }
