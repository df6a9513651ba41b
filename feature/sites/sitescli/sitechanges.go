package sitescli

import (
	"context"
	"errors"
	"io"
	"net/url"
	"os"
	"strconv"

	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/ipld/unixfs"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	car "github.com/ipld/go-car/v2"
	"github.com/ipld/go-car/v2/storage"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/peer/ipfs/dags"
)

// changeFile is a temporary CAR file with the new blocks of a version. Close removes it.
type changeFile struct {
	io.Reader
	file *os.File
	size uint64
}

// Close implements io.Closer. It may be called twice.
func (f *changeFile) Close() error {
	_ = f.file.Close() // an error is harmless, because the file is deleted next
	return os.RemoveAll(f.file.Name())
}

// linksFunc asks the peer for the links of blocks in the name's current version. A position
// identifies a block by the indexes of the links that lead to it from the root.
type linksFunc func(positions []string) (api.NameBlocks, error)

// findChanges returns the blocks of a site that the name's current version is missing. top has the
// links of that version's root. The error is errNoBase if the site or the version changes
// meanwhile.
//
// It builds the DAG locally with the same code as the peer, so the CID equals that of a full upload
// with these options. File content is not kept in memory, so changed files are read twice.
func findChanges(ctx context.Context, site *siteFiles, options url.Values, top api.NameBlocks,
	getLinks linksFunc) (*changeFile, error) {
	build, err := builderFor(options)
	if err != nil {
		return nil, err
	}
	dag, err := outlineOf(ctx, site, build)
	if err != nil {
		return nil, err
	}
	if err := dag.compare(top, getLinks); err != nil {
		return nil, err
	}
	file, err := os.CreateTemp("", "underlay-*.car")
	if err != nil {
		return nil, err
	}
	changes := &changeFile{Reader: file, file: file}
	if err := dag.writeNew(ctx, file, site, build); err != nil {
		return nil, errors.Join(err, changes.Close())
	}
	info, err := file.Stat()
	if err == nil {
		changes.size = uint64(info.Size())
		_, err = file.Seek(0, io.SeekStart)
	}
	if err != nil {
		return nil, errors.Join(err, changes.Close())
	}
	return changes, nil
}

// outline is the DAG of a new version, without the content of its leaves.
type outline struct {
	root  cid.Cid
	nodes map[cid.Cid]blocks.Block // the blocks of the DAG, with nil in place of each leaf
	paths map[string]cid.Cid       // the CID of each file and folder, by path
	// known marks the blocks that the current version has, with all their descendants.
	known map[cid.Cid]bool
}

func outlineOf(ctx context.Context, site *siteFiles, build builder) (_ *outline, err error) {
	o := &outline{nodes: make(map[cid.Cid]blocks.Block), paths: make(map[string]cid.Cid),
		known: make(map[cid.Cid]bool)}
	keep := blockSink{take: func(node ipld.Node) (err error) {
		c := node.Cid()
		// Save the bytes of each non-leaf node now, because the adder may change the node later.
		if o.nodes[c] = nil; !isFileLeaf(node) {
			o.nodes[c], err = blocks.NewBlockWithCid(node.RawData(), c)
		}
		return err
	}}
	o.root, err = build(ctx, site.content(), keep, func(entry clusterapi.AddedOutput) {
		o.paths[entry.Name] = entry.Cid.Cid
	})
	return o, err
}

// isFileLeaf reports whether a node has bytes of a file, and no links.
func isFileLeaf(node ipld.Node) bool {
	if node.Cid().Type() == cid.Raw {
		return true
	}
	if len(node.Links()) > 0 {
		return false
	}
	described, err := unixfs.ExtractFSNode(node)
	return err == nil && described.Type() == unixfs.TFile
}

// positionBytes bounds the total length of the block positions (see linksFunc) in one request,
// because proxies refuse long URLs.
const positionBytes = 4000

// compare fills o.known with the blocks that both versions share. It reads the current version from
// the root, and skips shared subtrees, so the peer's work is proportional to the change.
func (o *outline) compare(reply api.NameBlocks, getLinks linksFunc) (err error) {
	base, seen := reply.Base, make(map[string]bool)
	for open := []string{api.RootPosition}; len(reply.Links) > 0; {
		if len(reply.Links) > len(open) {
			return errNoBase
		}
		for i, links := range reply.Links {
			for n, link := range links {
				if o.markIfShared(link) && !seen[link] {
					seen[link] = true
					open = append(open, open[i]+"."+strconv.Itoa(n))
				}
			}
		}
		if open = open[len(reply.Links):]; len(open) == 0 {
			break
		}
		some := 0
		for size := 0; some < len(open) && size < positionBytes; some++ {
			size += len("&at=") + len(open[some])
		}
		if reply, err = getLinks(open[:some]); err != nil || reply.Base != base {
			return errNoBase
		}
	}
	o.markIfShared(base)
	return nil
}

// markIfShared takes the CID of a block of the current version. If the new version has that block
// too, it marks the subtree as known. It reports whether the block's links must still be compared.
func (o *outline) markIfShared(text string) (descend bool) {
	c, err := cid.Decode(text)
	if err != nil {
		return false
	}
	if _, shared := o.nodes[c]; !shared {
		return c.Type() != cid.Raw
	}
	// The walk cannot fail, because locally built nodes always decode.
	_ = o.walk(c, func(blocks.Block, cid.Cid) error { return nil })
	return false
}

// walk visits each block at or below root that is not in o.known, and adds it there. For a leaf,
// visit gets a nil block.
func (o *outline) walk(root cid.Cid, visit func(blocks.Block, cid.Cid) error) error {
	unknown := func(c cid.Cid) bool { return !o.known[c] }
	return dags.Walk(context.Background(), root, unknown, func(c cid.Cid) ([]cid.Cid, error) {
		o.known[c] = true
		if err := visit(o.nodes[c], c); err != nil || o.nodes[c] == nil {
			return nil, err
		}
		return dags.DecodeLinks(o.nodes[c])
	})
}

// writeNew writes the blocks that the name's current version is missing, as a CAR file.
func (o *outline) writeNew(ctx context.Context, w io.Writer, site *siteFiles, build builder) error {
	out, err := storage.NewWritable(w, []cid.Cid{o.root}, car.WriteAsCarV1(true),
		car.UseWholeCIDs(true))
	if err != nil {
		return err
	}
	changed, _ := site.root.filtered("", func(path string) bool { return !o.known[o.paths[path]] })
	leaves := cid.NewSet()
	err = o.walk(o.root, func(node blocks.Block, c cid.Cid) error {
		if node == nil {
			leaves.Add(c)
			return nil
		}
		return out.Put(ctx, c.KeyString(), node.RawData())
	})
	if err != nil || leaves.Len() == 0 {
		return err
	}
	write := blockSink{take: func(node ipld.Node) error {
		if !leaves.Has(node.Cid()) {
			return nil
		}
		leaves.Remove(node.Cid())
		return out.Put(ctx, node.Cid().KeyString(), node.RawData())
	}}
	_, err = build(ctx, (&siteFiles{root: changed}).content(), write, func(clusterapi.AddedOutput) {})
	if err == nil && leaves.Len() > 0 { // a file has changed since its CIDs were computed
		return errNoBase
	}
	return err
}
