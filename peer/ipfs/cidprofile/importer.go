package cidprofile

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path"
	"slices"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	chunk "github.com/ipfs/boxo/chunker"
	"github.com/ipfs/boxo/files"
	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	"github.com/ipfs/boxo/ipld/unixfs/importer/balanced"
	"github.com/ipfs/boxo/ipld/unixfs/importer/helpers"
	uio "github.com/ipfs/boxo/ipld/unixfs/io"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
)

// Importer builds the DAGs of one upload. It is not safe for concurrent use.
type Importer struct {
	Profile *Profile
	DAG     ipld.DAGService // gets the nodes; it need not return them
	// Builder may replace the profile's builder with a faster one that gives the same CIDs.
	Builder cid.Builder
	// Report is called for each file, and then for each folder after those inside it. May be nil.
	Report func(clusterapi.AddedOutput)
	// Progress adds reports without a CID, which count the bytes read from a file.
	Progress bool
}

// Add stores a file, a symbolic link or a folder, and returns its root. The paths in the reports
// begin with name.
func (im Importer) Add(ctx context.Context, name string, content files.Node) (ipld.Node, error) {
	if im.Builder == nil {
		im.Builder = im.Profile.rules.CidBuilder()
	}
	if im.Report == nil {
		im.Report = func(clusterapi.AddedOutput) {}
	}
	entries, ok := content.(files.Directory)
	if !ok {
		return im.addFile(ctx, name, content)
	}
	top, err := im.newFolder()
	if err != nil {
		return nil, err
	}
	if err := im.fill(ctx, top, name, entries); err != nil {
		return nil, err
	}
	return im.finish(ctx, top, name)
}

func (im Importer) addFile(ctx context.Context, at string,
	content files.Node) (node ipld.Node, err error) {
	defer content.Close()
	switch content := content.(type) {
	case *files.Symlink:
		node, err = im.addSymlink(ctx, content.Target)
	case files.File:
		node, err = im.addBytes(at, content)
	default:
		err = fmt.Errorf("%q is neither a file nor a folder", at)
	}
	if err != nil {
		return nil, err
	}
	return node, im.report(at, node)
}

func (im Importer) addSymlink(ctx context.Context, target string) (ipld.Node, error) {
	data, err := unixfs.SymlinkData(target)
	if err != nil {
		return nil, err
	}
	node := merkledag.NodeWithData(data)
	if err := node.SetCidBuilder(im.Builder); err != nil {
		return nil, err
	}
	return node, im.DAG.Add(ctx, node)
}

func (im Importer) addBytes(at string, file io.Reader) (ipld.Node, error) {
	if im.Progress {
		file = &progressReader{Reader: file, at: at, report: im.Report}
	}
	rules := im.Profile.rules
	params := helpers.DagBuilderParams{Dagserv: im.DAG, CidBuilder: im.Builder,
		RawLeaves: rules.RawLeaves, Maxlinks: rules.FileDAGWidth}
	leaves, err := params.New(chunk.NewSizeSplitter(file, rules.ChunkSize))
	if err != nil {
		return nil, err
	}
	return balanced.Layout(leaves)
}

func (im Importer) report(at string, node ipld.Node) error {
	size, err := node.Size()
	if err == nil {
		im.Report(clusterapi.AddedOutput{Name: at, Cid: clusterapi.NewCid(node.Cid()), Size: size})
	}
	return err
}

// folder is an unfinished folder. It stays open until the end, because an upload may return to it.
//
// Like kubo, it first links to an empty version of each folder inside it, and replaces that link
// once. Near the threshold, boxo's choice of a sharded folder depends on this sequence.
type folder struct {
	uio.Directory
	inner map[string]*folder
}

func (im Importer) newFolder() (*folder, error) {
	rules := im.Profile.rules
	dir, err := uio.NewDirectory(im.DAG, uio.WithCidBuilder(im.Builder),
		uio.WithMaxHAMTFanout(rules.HAMTShardWidth), uio.WithSizeEstimationMode(rules.HAMTSizeEstimation))
	if err != nil {
		return nil, err
	}
	dir.SetHAMTShardingSize(rules.HAMTShardingSize)
	return &folder{dir, make(map[string]*folder)}, nil
}

// fill adds entries to the folder at a path.
func (im Importer) fill(ctx context.Context, f *folder, at string, from files.Directory) error {
	defer from.Close()
	entries := from.Entries()
	for ctx.Err() == nil && entries.Next() {
		name, content := entries.Name(), entries.Node()
		if below, ok := content.(files.Directory); ok {
			inner, err := im.enter(ctx, f, name)
			if err != nil {
				return fmt.Errorf("add %q: %w", path.Join(at, name), err)
			}
			if err := im.fill(ctx, inner, path.Join(at, name), below); err != nil {
				return err
			}
			continue
		}
		node, err := im.addFile(ctx, path.Join(at, name), content)
		if err == nil { // a file without a name is named after its CID
			err = f.link(ctx, cmp.Or(name, node.Cid().String()), node)
		}
		if err != nil {
			return fmt.Errorf("add %q: %w", path.Join(at, name), err)
		}
	}
	return cmp.Or(entries.Err(), ctx.Err())
}

// enter returns the folder with a name inside f, which it creates if absent.
func (im Importer) enter(ctx context.Context, f *folder, name string) (*folder, error) {
	if name == "" {
		return nil, errors.New("a folder inside another needs a name")
	}
	if inner := f.inner[name]; inner != nil {
		return inner, nil
	}
	inner, err := im.newFolder()
	if err != nil {
		return nil, err
	}
	empty, err := inner.GetNode()
	if err != nil {
		return nil, err
	}
	f.inner[name] = inner
	return inner, f.link(ctx, name, empty)
}

// link adds an entry, unless the folder has one with that name.
func (f *folder) link(ctx context.Context, name string, node ipld.Node) error {
	// For a name that exists, Find returns the entry or the DAG's failure to read it.
	if _, err := f.Find(ctx, name); !errors.Is(err, os.ErrNotExist) {
		return errors.New("its folder already has an entry with that name")
	}
	return f.AddChild(ctx, name, node)
}

// finish stores and reports the folder at a path, after those inside it.
func (im Importer) finish(ctx context.Context, f *folder, at string) (ipld.Node, error) {
	for _, name := range slices.Sorted(maps.Keys(f.inner)) {
		node, err := im.finish(ctx, f.inner[name], path.Join(at, name))
		if err != nil {
			return nil, err
		}
		if err := f.AddChild(ctx, name, node); err != nil {
			return nil, err
		}
	}
	node, err := f.GetNode()
	if err != nil {
		return nil, err
	}
	if err := im.DAG.Add(ctx, node); err != nil {
		return nil, err
	}
	return node, im.report(at, node)
}

// progressBytes is the least distance between two reports about the bytes of a file.
const progressBytes = 256 << 10

// progressReader reports how many bytes of the file at a path have been read.
type progressReader struct {
	io.Reader
	at             string
	report         func(clusterapi.AddedOutput)
	read, reported uint64
}

// Read implements io.Reader.
func (r *progressReader) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	if r.read += uint64(n); r.read-r.reported >= progressBytes || errors.Is(err, io.EOF) {
		r.reported = r.read
		r.report(clusterapi.AddedOutput{Name: r.at, Bytes: r.read})
	}
	return n, err
}
