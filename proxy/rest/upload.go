package rest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"mime/multipart"
	"net/url"
	"strings"

	"github.com/ipfs-cluster/ipfs-cluster/adder"
	"github.com/ipfs-cluster/ipfs-cluster/adder/ipfsadd"
	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/files"
	"github.com/ipfs/boxo/ipld/merkledag"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/internal/request"
	"github.com/underlay/underlay/peer/ipfs/carfile"
	"github.com/underlay/underlay/peer/ipfs/cidprofile"
	"github.com/underlay/underlay/peer/ipfs/dags"
	"github.com/underlay/underlay/peer/pins"
	"github.com/underlay/underlay/proxy/upload/prehash"
)

var errNoFile = badRequest("the upload has no file")

// uploadSession stores the blocks of an upload and pins its roots. The adder of IPFS Cluster uses
// it.
type uploadSession struct {
	adder.BaseDAGService
	cluster   Cluster
	params    clusterapi.AddParams
	profile   *cidprofile.Profile // nil: none
	base      clusterapi.Cid      // the pin whose blocks the upload may leave out; undefined: none
	holders   []peer.ID
	nameRoots bool // unnamed pins get the names of their files and folders
	merge     bool // see pins.Write.Merge
	inherits  bool // see pins.Write.Inherits

	blocks *ipld.Batch
	recent dags.RecentCIDs // the adder stores each file twice
	write  pins.Write
	roots  []clusterapi.Cid
	names  map[clusterapi.Cid]string // of the roots

	strays   carfile.Orphans // the blocks of CAR files without a root
	unheld   []cid.Cid       // the pins with missing blocks before the first such file
	rootless []api.Added     // those files
}

// newUpload parses the options of an upload and chooses its holders.
func newUpload(ctx context.Context, cluster Cluster, options url.Values) (*uploadSession, error) {
	profile, err := cidprofile.Apply(options)
	if err != nil {
		return nil, badRequest("parameter %s invalid: %w", api.ParamCIDProfile, err)
	}
	base, err := takeBase(options)
	if err != nil {
		return nil, err
	}
	params, err := addParams(options, cluster.Now())
	if err != nil {
		return nil, err
	}
	holders, err := cluster.Place(ctx, params.PinOptions)
	if err != nil {
		return nil, err
	}
	params.Mode = clusterapi.PinModeRecursive
	return &uploadSession{cluster: cluster, params: params, profile: profile, base: base,
		holders: holders, names: make(map[clusterapi.Cid]string)}, nil
}

// store stores the upload, pins its roots, and waits until enough peers hold them. It emits a
// description of each file and folder.
func (u *uploadSession) store(ctx context.Context, form *multipart.Reader,
	emit func(api.Added) error) error {
	dir, err := files.NewFileFromPartReader(form, "multipart/form-data")
	if err != nil {
		return badRequest("read the upload: %w", err)
	}
	defer dir.Close()
	fetching := u.holders
	if u.params.NoPin || u.base.Defined() { // the holders of a base are preferred
		fetching = nil
	}
	ctx, write, to := u.cluster.BeginUpload(ctx, pins.WriteOptions{Merge: u.merge, Protect: true,
		Spill: true, Pin: u.params.PinOptions, Announce: true, Placed: true, Holders: fetching})
	defer write.End()
	u.blocks = ipld.NewBatch(ctx, to)
	u.write = write
	if u.params.Format == "car" {
		return u.storeCARs(ctx, dir, emit)
	}
	return u.storeFiles(ctx, dir, emit)
}

// storeFiles stores files and folders as UnixFS, and pins them.
func (u *uploadSession) storeFiles(ctx context.Context, dir files.Directory,
	emit func(api.Added) error) error {
	var top []clusterapi.AddedOutput
	last, err := u.runAdder(ctx, dir, func(o clusterapi.AddedOutput) {
		if o.Cid.Defined() && !strings.Contains(o.Name, "/") {
			top = append(top, o)
		}
		_ = emit(api.Added{AddedOutput: o}) // the adder reports a cancelled context
	})
	if err == nil {
		err = u.flush()
	}
	if err != nil {
		return err
	}
	u.setRoots(top, last)
	return u.pin(ctx)
}

// runAdder calls take with each output of the adder, and returns the last of its roots.
func (u *uploadSession) runAdder(ctx context.Context, dir files.Directory,
	take func(clusterapi.AddedOutput)) (last clusterapi.Cid, err error) {
	made := make(chan clusterapi.AddedOutput, buffer)
	go func() {
		defer close(made)
		err = request.Run(ctx, func() (err error) {
			last, err = u.addEntries(ctx, dir, made)
			return err
		})
	}()
	for o := range made {
		take(o)
	}
	return last, err
}

// addEntries stores each entry of a folder as a root, or the folder itself for the option Wrap.
func (u *uploadSession) addEntries(ctx context.Context, dir files.Directory,
	made chan clusterapi.AddedOutput) (last clusterapi.Cid, _ error) {
	prefix, err := prefixOf(u.params)
	if err != nil {
		return last, err
	}
	ahead := prehash.New(ctx, prehash.Options{Prefix: prefix, Chunker: u.params.Chunker,
		RawLeaves: u.params.RawLeaves, Trickle: u.params.Layout == "trickle"})
	defer ahead.Close()
	if u.params.Wrap {
		dir = files.NewMapDirectory(map[string]files.Node{"": dir})
	}
	entries := dir.Entries()
	for ctx.Err() == nil && entries.Next() {
		root, err := u.addEntry(ctx, entries.Name(), ahead.Wrap(entries.Node()), ahead.Builder(), made)
		if err != nil {
			return last, err
		}
		last = clusterapi.NewCid(root.Cid())
	}
	if err := cmp.Or(entries.Err(), ctx.Err()); err != nil || last.Defined() {
		return last, err
	}
	return last, errNoFile
}

// addEntry stores one file or folder, and returns its root. Each gets a new adder, because a used
// one would put the earlier entries into the next folder.
func (u *uploadSession) addEntry(ctx context.Context, name string, content files.Node,
	builder cid.Builder, made chan clusterapi.AddedOutput) (ipld.Node, error) {
	p := u.params
	if u.profile != nil {
		report := func(o clusterapi.AddedOutput) {
			if o.Cid.Defined() {
				o.Allocations = u.holders
			}
			made <- o
		}
		return cidprofile.Importer{Profile: u.profile, DAG: u, Builder: builder, Report: report,
			Progress: p.Progress}.Add(ctx, name, content)
	}
	importer, err := ipfsadd.NewAdder(ctx, u, func() []peer.ID { return u.holders })
	if err != nil {
		return nil, err
	}
	importer.CidBuilder, importer.Chunker = builder, p.Chunker
	importer.RawLeaves, importer.Trickle = p.RawLeaves, p.Layout == "trickle"
	importer.Out, importer.Progress, importer.OutputPrefix = made, p.Progress, name
	return importer.AddAllAndPin(ctx, content) // it pins nothing
}

// setRoots sets the distinct roots and their names, from the top-level entries of the upload. A
// wrapping folder is the only root, and is named after its content.
func (u *uploadSession) setRoots(top []clusterapi.AddedOutput, last clusterapi.Cid) {
	var names []string
	for _, o := range top {
		if _, seen := u.names[o.Cid]; !seen && !u.params.Wrap && o.Cid != last {
			u.roots = append(u.roots, o.Cid)
		}
		u.names[o.Cid] = cmp.Or(o.Name, u.names[o.Cid])
		if o.Name != "" {
			names = append(names, o.Name)
		}
	}
	u.roots = append(u.roots, last)
	if u.params.Wrap && len(names) > 0 {
		u.names[last] = names[0]
		if len(names) > 1 {
			u.names[last] += fmt.Sprintf(" and %d more", len(names)-1)
		}
	}
}

// Add implements ipld.DAGService. The batch gets only the encoded bytes: a leaf has its content a
// second time, and the adder may change a directory while the batch stores it.
func (u *uploadSession) Add(ctx context.Context, node ipld.Node) error {
	block, err := blocks.NewBlockWithCid(node.RawData(), node.Cid())
	if err != nil {
		return err
	}
	return u.recent.Once(block.Cid(), func() error {
		return u.blocks.Add(ctx, &merkledag.RawNode{Block: block})
	})
}

// AddMany implements ipld.DAGService.
func (u *uploadSession) AddMany(ctx context.Context, nodes []ipld.Node) error {
	for _, node := range nodes {
		if err := u.Add(ctx, node); err != nil {
			return err
		}
	}
	return nil
}

// flush waits until all blocks are stored.
func (u *uploadSession) flush() error {
	if err := u.blocks.Commit(); err != nil {
		return fmt.Errorf("store the upload: %w", err)
	}
	return nil
}

// pin pins the roots and waits until enough peers hold them.
func (u *uploadSession) pin(ctx context.Context) error {
	if u.params.NoPin {
		return nil
	}
	var awaits []func(context.Context) error
	for _, c := range u.roots {
		await, err := u.pinRoot(ctx, c)
		if err != nil {
			return fmt.Errorf("pin added root %s: %w", c, err)
		}
		awaits = append(awaits, await)
	}
	// Other holders may wait for a garbage collection, which in turn waits for this lock.
	u.write.End()
	var errs []error
	for _, await := range awaits {
		errs = append(errs, await(ctx))
	}
	return errors.Join(errs...)
}

func (u *uploadSession) pinRoot(ctx context.Context,
	c clusterapi.Cid) (func(context.Context) error, error) {
	write := u.write
	write.Inherits = u.inherits && u.names[c] != "" // the roots of a CAR file have no names
	name := strings.ToValidUTF8(u.names[c], "\ufffd")
	// The adder reports the CID as the name of an unnamed file.
	if u.nameRoots && name != c.String() && len(name) <= maxName {
		write.DefaultName = name
	}
	if u.base.Defined() {
		return u.cluster.PinChanged(ctx, write, c, u.base, u.params.PinOptions)
	}
	return u.cluster.PinUploaded(ctx, write, c, u.params.PinOptions, u.holders)
}
