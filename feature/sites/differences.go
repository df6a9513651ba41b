package sites

import (
	"context"
	"errors"
	"maps"
	"path"
	"slices"
	"time"

	unixfs "github.com/ipfs/boxo/ipld/unixfs/io"
	"github.com/ipfs/go-cid"
	ipld "github.com/ipfs/go-ipld-format"

	wire "github.com/underlay/underlay/api"
	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/shared/keys"
)

// This file finds the files in which two versions differ, for the history. It reads the content, so
// the result is the same for every client.

// A comparison delays its publish. It gives up at any of these limits.
const (
	compareLimit    = time.Second
	comparedEntries = 10_000
	comparedChanges = 100
	comparedPath    = 1000 // bytes
)

var errTooDifferent = errors.New("the versions differ in too many files")

// fileChange is the stored form of wire.FileChange.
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
		return &fileChange{Did: wire.FileReplaced, Path: from.File}
	case from.File != "" && to.File != "":
		return &fileChange{Did: wire.FileReplaced, Path: from.File, To: to.File}
	case from.File+to.File+from.Path+to.Path != "":
		return nil
	}
	ctx, cancel := context.WithTimeout(blocks.ForReader(ctx), compareLimit)
	defer cancel()
	was, _ := cid.Decode(from.Cid) // undefined if there is none
	is, _ := cid.Decode(to.Cid)
	c := comparison{dag: s.o.DAG}
	if c.walk(ctx, difference{was: was, is: is}) != nil {
		return nil
	}
	return summarize(c.found)
}

// difference is a path with its CIDs in two versions. A CID is undefined if the path is absent.
type difference struct {
	path    string // empty: the root
	was, is cid.Cid
}

func (d difference) did() string {
	switch {
	case !d.was.Defined():
		return wire.FileAdded
	case !d.is.Defined():
		return wire.FileRemoved
	}
	return wire.FileReplaced
}

// comparison collects differences in the order of their paths.
type comparison struct {
	dag     ipld.DAGService
	entries int // read so far
	found   []difference
}

// walk adds a difference or, for two folders, the differences inside them.
func (c *comparison) walk(ctx context.Context, d difference) error {
	switch {
	case d.was == d.is:
		return nil
	case len(c.found) >= comparedChanges, len(d.path) > comparedPath:
		return errTooDifferent
	case d.did() != wire.FileReplaced:
		c.found = append(c.found, d)
		return nil
	}
	is, err := c.list(ctx, d.is)
	var was map[string]cid.Cid
	if err == nil {
		was, err = c.list(ctx, d.was)
	}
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

// list returns the entries of a folder. The error is unixfs.ErrNotADir for other content.
func (c *comparison) list(ctx context.Context, id cid.Cid) (map[string]cid.Cid, error) {
	if id.Type() != cid.DagProtobuf {
		return nil, unixfs.ErrNotADir
	}
	if err := ctx.Err(); err != nil { // local blocks are read even after the timeout
		return nil, err
	}
	node, err := c.dag.Get(ctx, id)
	if err != nil {
		return nil, err
	}
	folder, err := unixfs.NewDirectoryFromNode(c.dag, node)
	if err != nil {
		return nil, err
	}
	entries := make(map[string]cid.Cid)
	return entries, folder.ForEachLink(ctx, func(l *ipld.Link) error {
		entries[l.Name] = l.Cid
		if c.entries++; c.entries > comparedEntries {
			return errTooDifferent
		}
		return nil
	})
}

// summarize describes differences by the first one. It returns nil if they name no file.
func summarize(all []difference) *fileChange {
	if len(all) == 0 || all[0].path == "" {
		return nil
	}
	if len(all) == 2 {
		from, to := all[0], all[1]
		if from.is.Defined() {
			from, to = to, from
		}
		if !from.is.Defined() && !to.was.Defined() && from.was == to.is {
			did := wire.FileMoved
			if path.Dir(from.path) == path.Dir(to.path) {
				did = wire.FileRenamed
			}
			return &fileChange{Did: did, Path: from.path, To: to.path}
		}
	}
	change := &fileChange{Did: all[0].did(), Path: all[0].path, More: len(all) - 1}
	if slices.ContainsFunc(all, func(d difference) bool { return d.did() != all[0].did() }) {
		change.Did = wire.FileChanged
	}
	return change
}
