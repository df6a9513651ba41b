package pages

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"
	"golang.org/x/sync/errgroup"

	"github.com/underlay/underlay/internal/parse"
)

const (
	// A list of a million pins has about 4,400 blocks on four levels.
	maxBlocks = 1 << 17
	maxLevels = 16
	// window is the number of blocks that are fetched at once, and held in memory.
	window = 64
)

// IsList reports whether a block is a folder with the marker file, of any version.
func IsList(root ipld.Node) bool { return isFolder(root) && child(root, markerName).Defined() }

// Read calls f for each entry of a list until f fails, from the caller's goroutine and in a fixed
// order.
//
// Read fails if a block is missing or invalid, or if the blocks have more than maxBytes. A block
// counts once for each link to it. The error may follow valid entries, which the caller must then
// discard. Read calls dag.Get concurrently, and leaves timeouts to the caller.
func Read(ctx context.Context, dag ipld.NodeGetter, root ipld.Node, maxBytes int64,
	f func(Entry) error) error {
	if !IsList(root) {
		return fmt.Errorf("%s is not a folder with the file %s", root.Cid(), markerName)
	}
	r := &reader{dag: dag, maxBytes: maxBytes, f: f}
	r.bytes.Store(int64(len(root.RawData())))
	if err := r.checkVersion(ctx, child(root, markerName)); err != nil {
		return err
	}
	r.enqueue(root, topName)
	if len(r.queue) == 0 {
		return fmt.Errorf("the list has neither %s nor the folder %s", topName+pageSuffix, topName)
	}
	return r.readQueue(ctx)
}

// ReadPart is like Read, but reads only the pages that Build makes for one part of a Set. If the
// list has a single page, it returns the entries of all parts.
func ReadPart(ctx context.Context, dag ipld.NodeGetter, root ipld.Node, part int,
	f func(Entry) error) error {
	r := &reader{dag: dag, maxBytes: MaxBytes, f: f}
	if c := child(root, topName); c.Defined() {
		folder, err := r.fetch(ctx, c)
		if err != nil {
			return err
		}
		r.enqueue(folder, fmt.Sprintf("%x", part))
	} else {
		r.enqueue(root, topName)
	}
	return r.readQueue(ctx)
}

// enqueue queues the page or the folder that a parent has under a name, as the first level.
func (r *reader) enqueue(parent ipld.Node, name string) {
	for _, name := range []string{name + pageSuffix, name} {
		if c := child(parent, name); c.Defined() {
			r.queue = append(r.queue, link{c, 1})
		}
	}
}

// readQueue reads the queued pages and folders, and everything below them.
func (r *reader) readQueue(ctx context.Context) error {
	for done := 0; done < len(r.queue); {
		links := r.queue[done:min(done+window, len(r.queue))]
		nodes, err := r.fetchAll(ctx, links)
		if err != nil {
			return err
		}
		for i, node := range nodes {
			if err := r.visit(node, links[i].level); err != nil {
				return err
			}
		}
		done += len(links)
	}
	return nil
}

// reader is one Read in progress.
type reader struct {
	dag      ipld.NodeGetter
	maxBytes int64
	f        func(Entry) error

	bytes atomic.Int64
	queue []link // all pages and folders found so far, breadth first
}

type link struct {
	cid   cid.Cid
	level int
}

func (r *reader) fetch(ctx context.Context, c cid.Cid) (ipld.Node, error) {
	node, err := r.dag.Get(ctx, c)
	if err != nil {
		return nil, fmt.Errorf("fetch block %.100s of the list: %w", c, err)
	}
	if r.bytes.Add(int64(len(node.RawData()))) > r.maxBytes {
		return nil, fmt.Errorf("the list has more than %d bytes", r.maxBytes)
	}
	return node, ctx.Err() // a getter may ignore ctx for local blocks
}

func (r *reader) fetchAll(ctx context.Context, links []link) ([]ipld.Node, error) {
	nodes := make([]ipld.Node, len(links))
	g, ctx := errgroup.WithContext(ctx)
	for i, l := range links {
		g.Go(func() (err error) {
			nodes[i], err = r.fetch(ctx, l.cid)
			return err
		})
	}
	return nodes, g.Wait()
}

func (r *reader) checkVersion(ctx context.Context, c cid.Cid) error {
	node, err := r.fetch(ctx, c)
	if err != nil {
		return err
	}
	var m marker
	switch text, err := fileText(node); {
	case err != nil || json.Unmarshal(text, &m) != nil || m.Version < 1:
		return fmt.Errorf("the list has no version in %s", markerName)
	case m.Version > version:
		return fmt.Errorf("the list has version %d, and this release reads only version %d; "+
			"upgrade underlay", m.Version, version)
	}
	return nil
}

// visit reads a page, or queues the entries of a folder.
func (r *reader) visit(node ipld.Node, level int) error {
	if !isFolder(node) {
		return r.readPage(node)
	}
	if level >= maxLevels {
		return fmt.Errorf("the list has more than %d levels", maxLevels)
	}
	for _, l := range node.Links() {
		r.queue = append(r.queue, link{l.Cid, level + 1})
	}
	if len(r.queue) > maxBlocks {
		return fmt.Errorf("the list has more than %d blocks", maxBlocks)
	}
	return nil
}

func (r *reader) readPage(node ipld.Node) error {
	text, err := fileText(node)
	if err != nil {
		return fmt.Errorf("read page %.100s of the list: %w", node.Cid(), err)
	}
	number := 0
	for line := range bytes.Lines(text) {
		if number++; len(bytes.TrimSpace(line)) == 0 {
			continue
		}
		e, err := decode(line)
		if err != nil {
			return fmt.Errorf("read line %d of page %.100s of the list: %w", number, node.Cid(), err)
		}
		if err := r.f(e); err != nil {
			return err
		}
	}
	return nil
}

func decode(line []byte) (Entry, error) {
	var f fields
	if err := json.Unmarshal(line, &f); err != nil {
		return Entry{}, err
	}
	if err := parse.CheckIDLength(f.Cid); err != nil {
		return Entry{}, err
	}
	c, err := cid.Decode(f.Cid)
	return Entry{Cid: c, Name: f.Name, Direct: f.Mode == direct, Size: f.Size}, err
}

// fileText returns the content of a file. Files have one block, so no text exceeds its block.
func fileText(node ipld.Node) ([]byte, error) {
	if raw, ok := node.(*merkledag.RawNode); ok {
		return raw.RawData(), nil
	}
	file, err := unixfs.ExtractFSNode(node)
	if err != nil || file.Type() != unixfs.TFile || len(node.Links()) > 0 {
		return nil, errors.New("it is not a file of one block")
	}
	return file.Data(), nil
}

func isFolder(node ipld.Node) bool {
	folder, err := unixfs.ExtractFSNode(node)
	return err == nil && folder.Type() == unixfs.TDirectory
}

// child returns cid.Undef if a folder has no entry of that name.
func child(folder ipld.Node, name string) cid.Cid {
	l, _, err := folder.ResolveLink([]string{name})
	if err != nil {
		return cid.Undef
	}
	return l.Cid
}
