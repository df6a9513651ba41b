package sites

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"path"
	"slices"
	"strconv"
	"time"

	format "github.com/ipfs/boxo/ipld/unixfs"
	unixfs "github.com/ipfs/boxo/ipld/unixfs/io"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	"github.com/underlay/underlay/api"
	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/shared/keys"
)

// This file finds the files in which two versions differ, for the history. It reads the content, so
// the result is the same for every client.

// Comparing two versions delays publishing, so it stops at any of these limits.
const (
	compareTimeout     = time.Second
	maxComparedEntries = 10_000
	maxComparedChanges = 100
	maxComparedPath    = 1000 // bytes
)

var errTooDifferent = errors.New("the versions differ in too many files")

// fileChange is the stored form of api.FileChange.
type fileChange struct {
	Did  string `json:"did"`
	Path string `json:"path"`
	To   string `json:"to,omitempty"`
	More int    `json:"more,omitempty"`
}

// changedFiles summarizes the differences between two versions. It returns nil if it cannot.
func (s *Sites) changedFiles(ctx context.Context, from, to keys.SiteVersion) *fileChange {
	switch {
	case from.File != "" && from.File == to.File:
		return &fileChange{Did: api.FileReplaced, Path: from.File}
	case from.File != "" && to.File != "":
		return &fileChange{Did: api.FileReplaced, Path: from.File, To: to.File}
	case from.File+to.File+from.Path+to.Path != "":
		return nil
	}
	ctx, cancel := context.WithTimeout(blocks.ForReader(ctx), compareTimeout)
	defer cancel()
	was, _ := cid.Decode(from.Cid) // undefined if there is none
	is, _ := cid.Decode(to.Cid)
	c := comparison{dag: s.o.DAG}
	if c.walk(ctx, difference{before: was, after: is}) != nil {
		return nil
	}
	return summarize(c.found)
}

// difference is a path with its CIDs in two versions. A CID is undefined if the path is absent.
type difference struct {
	path          string // empty: the root
	before, after cid.Cid
}

func (d difference) kind() string {
	switch {
	case !d.before.Defined():
		return api.FileAdded
	case !d.after.Defined():
		return api.FileRemoved
	}
	return api.FileReplaced
}

// comparison collects differences in the order of their paths.
type comparison struct {
	dag     ipld.DAGService
	entries int // the number of folder entries read so far
	found   []difference
}

// walk adds a difference or, for two folders, the differences inside them.
func (c *comparison) walk(ctx context.Context, d difference) error {
	switch {
	case d.before == d.after:
		return nil
	case len(c.found) >= maxComparedChanges, len(d.path) > maxComparedPath:
		return errTooDifferent
	case d.kind() != api.FileReplaced:
		c.found = append(c.found, d)
		return nil
	}
	was, is, err := c.listBoth(ctx, d)
	if errors.Is(err, unixfs.ErrNotADir) {
		c.found = append(c.found, d)
		return nil
	}
	if err != nil {
		return err
	}
	for _, name := range unique(slices.AppendSeq(slices.Collect(maps.Keys(was)), maps.Keys(is))) {
		if err := c.walk(ctx, difference{path.Join(d.path, name), was[name], is[name]}); err != nil {
			return err
		}
	}
	return nil
}

// listBoth returns the entries of two folders. It leaves out the shards that large folders have in
// common. The error is unixfs.ErrNotADir for other content.
func (c *comparison) listBoth(ctx context.Context,
	d difference) (was, is map[string]cid.Cid, err error) {
	was, is = make(map[string]cid.Cid), make(map[string]cid.Cid)
	old, next := map[cid.Cid]bool{d.before: true}, map[cid.Cid]bool{d.after: true}
	for len(old)+len(next) > 0 {
		for shard := range old {
			if next[shard] {
				delete(old, shard)
				delete(next, shard)
			}
		}
		if next, err = c.list(ctx, next, is); err != nil {
			return nil, nil, err
		}
		if old, err = c.list(ctx, old, was); err != nil {
			return nil, nil, err
		}
	}
	return was, is, nil
}

// list adds the entries in some blocks of a folder to entries, and returns the shards below them.
func (c *comparison) list(ctx context.Context, parts map[cid.Cid]bool,
	entries map[string]cid.Cid) (shards map[cid.Cid]bool, _ error) {
	shards = make(map[cid.Cid]bool)
	for part := range parts {
		links, prefix, err := c.read(ctx, part)
		if err != nil {
			return nil, err
		}
		if c.entries += len(links); c.entries > maxComparedEntries {
			return nil, errTooDifferent
		}
		for _, link := range links {
			if prefix > 0 && len(link.Name) <= prefix {
				shards[link.Cid] = true
			} else {
				entries[link.Name[prefix:]] = link.Cid
			}
		}
	}
	return shards, nil
}

// read returns the links of a folder's block. In a shard each name begins with the number of its
// slot, of prefix bytes. A link with no more than that leads to another shard.
func (c *comparison) read(ctx context.Context, id cid.Cid) (_ []*ipld.Link, prefix int, _ error) {
	if id.Type() != cid.DagProtobuf {
		return nil, 0, unixfs.ErrNotADir
	}
	if err := ctx.Err(); err != nil { // local blocks are read even after the timeout
		return nil, 0, err
	}
	node, err := c.dag.Get(ctx, id)
	if err != nil {
		return nil, 0, err
	}
	folder, err := format.ExtractFSNode(node)
	if err != nil || !folder.IsDir() {
		return nil, 0, cmp.Or(err, unixfs.ErrNotADir)
	}
	if folder.Type() == format.THAMTShard {
		prefix = len(strconv.FormatUint(folder.Fanout()-1, 16))
	}
	return node.Links(), prefix, nil
}

// summarize describes differences by the first one. It returns nil if they name no file.
func summarize(all []difference) *fileChange {
	if len(all) == 0 || all[0].path == "" {
		return nil
	}
	if len(all) == 2 {
		from, to := all[0], all[1]
		if from.after.Defined() {
			from, to = to, from
		}
		if !from.after.Defined() && !to.before.Defined() && from.before == to.after {
			did := api.FileMoved
			if path.Dir(from.path) == path.Dir(to.path) {
				did = api.FileRenamed
			}
			return &fileChange{Did: did, Path: from.path, To: to.path}
		}
	}
	change := &fileChange{Did: all[0].kind(), Path: all[0].path, More: len(all) - 1}
	if slices.ContainsFunc(all, func(d difference) bool { return d.kind() != all[0].kind() }) {
		change.Did = api.FileChanged
	}
	return change
}
