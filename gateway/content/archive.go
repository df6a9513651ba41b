package content

import (
	"cmp"
	"context"
	"math"
	"net/http"
	"slices"

	"github.com/ipfs/boxo/files"
	boxo "github.com/ipfs/boxo/gateway"
	"github.com/ipfs/boxo/path"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/gateway/hot"
	"github.com/underlay/underlay/gateway/limits"
	"github.com/underlay/underlay/internal/cachetag"
	"github.com/underlay/underlay/internal/readahead"
)

// checkArchive refuses impossible TARs and CARs, which boxo would report as server errors. It
// leaves all other errors to boxo.
func (cr *contentRequest) checkArchive(p resolvedPath) error {
	part, err := boxo.NewDagByteRange(cr.query.Get("entity-bytes"))
	hasRange := cr.format == "car" && err == nil && part.To != nil &&
		p.cid().Type() == cid.DagProtobuf && cmp.Or(cr.query.Get("dag-scope"), "entity") == "entity"
	if cr.format != "tar" && !hasRange {
		return nil
	}
	switch n, err := cr.o.Cache.Node(cr.ctx, p.cid(), true); {
	case err != nil:
	case cr.format == "tar" && n.Kind == hot.Other:
		return refuse(http.StatusNotAcceptable, "%s is not a file or directory; use ?format=car", cr.path)
	case cr.format == "tar":
		cr.tarSize = declaredSize(n)
	case hasRange && n.Kind == hot.File && isReversed(part.From, *part.To, n.Size):
		return refuse(http.StatusBadRequest,
			"entity-bytes ends before it begins in this file of %d bytes", n.Size)
	}
	return nil
}

// declaredSize returns the size that a file or a whole directory declares. A TAR or ZIP file has
// about that size. A CAR may be far smaller, because it has each block once.
func declaredSize(n *hot.Node) int64 {
	if n.Kind != hot.Directory {
		return n.Size
	}
	size, _ := n.Links.Size() // a decoded node can be encoded
	return int64(min(size, math.MaxInt64))
}

// isArchiveOf reports whether the requested format may contain blocks below the end of a path.
func (cr *contentRequest) isArchiveOf(p resolvedPath) bool {
	return p.cid().Type() != cid.Raw &&
		(cr.format == "tar" || cr.format == "car" && cr.query.Get("dag-scope") != "block")
}

// tagArchive makes every rule purge the response. Its header is sent before its blocks are known.
func (cr *contentRequest) tagArchive() {
	cr.tags.Add(cachetag.Overflow)
	cr.tags.Write()
}

// readAhead makes the rest of the request read ahead in its archive. The caller closes the reader.
func (cr *contentRequest) readAhead(p resolvedPath) (r *readahead.Reader) {
	cr.ctx, r = cr.o.ReadAhead.Start(cr.ctx, readahead.Link{Cid: p.cid(), Scope: cr.archiveScope(p)})
	return r
}

// archiveScope selects the blocks of the requested CAR, TAR or ZIP file.
func (cr *contentRequest) archiveScope(p resolvedPath) readahead.Scope {
	if cr.format != "car" {
		return readahead.Files(p.subpath, func(path []string) bool { return cr.deniedForm(path) == "" })
	}
	scope := cr.query.Get("dag-scope")
	if scope == "all" || scope == "" && !cr.query.Has("entity-bytes") {
		return readahead.All
	}
	part, _ := boxo.NewDagByteRange(cr.query.Get("entity-bytes")) // boxo refuses a wrong one
	if part.To == nil {
		return readahead.Entity(part.From, -1)
	}
	return readahead.Entity(part.From, *part.To)
}

// isReversed reports whether a range of a file has a negative length. Negative offsets count from
// the end of the file.
func isReversed(from, to, size int64) bool {
	if from < 0 {
		from = max(size+from, 0)
	}
	if to < 0 {
		to += size
	}
	return from-1 > to
}

// GetAll implements boxo.IPFSBackend. Boxo calls it for a TAR.
func (b resolvedBackend) GetAll(ctx context.Context,
	p path.ImmutablePath) (boxo.ContentPathMetadata, files.Node, error) {
	md, node, err := b.IPFSBackend.GetAll(ctx, p)
	if err != nil {
		return md, nil, err
	}
	cr := ctx.Value(requestKey{}).(*contentRequest)
	return md, cr.withoutDenied(node, cr.subpath), nil
}

// withoutDenied hides the denied paths below a node, which is at subpath.
func (cr *contentRequest) withoutDenied(node files.Node, subpath []string) files.Node {
	if dir, ok := node.(files.Directory); ok {
		return allowedDir{dir, cr, subpath}
	}
	return node
}

// allowedDir is a directory without the entries whose paths are denied.
type allowedDir struct {
	files.Directory
	cr      *contentRequest
	subpath []string
}

// Entries implements files.Directory.
func (d allowedDir) Entries() files.DirIterator { return allowedEntries{d.Directory.Entries(), d} }

type allowedEntries struct {
	files.DirIterator
	dir allowedDir
}

// path returns the path of the current entry below the root.
func (e allowedEntries) path() []string { return append(slices.Clip(e.dir.subpath), e.Name()) }

// Next implements files.DirIterator. An error aborts the response here, because boxo keeps only its
// text.
func (e allowedEntries) Next() bool {
	for e.DirIterator.Next() {
		if e.dir.cr.checkDenied(e.path()) == nil {
			return true
		}
		_ = e.DirIterator.Node().Close() // it was not read
	}
	if err := e.Err(); err != nil {
		limits.Abort(e.dir.cr.ctx, http.StatusBadGateway, err)
	}
	return false
}

// Node implements files.DirEntry.
func (e allowedEntries) Node() files.Node {
	return e.dir.cr.withoutDenied(e.DirIterator.Node(), e.path())
}
