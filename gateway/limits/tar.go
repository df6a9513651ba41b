package limits

import (
	"context"
	"fmt"
	"net/http"

	"github.com/ipfs/boxo/files"
)

// maxArchivePath bounds the total length of a path in an archive, because each entry repeats the
// names above it.
const maxArchivePath = 16 << 10

// boundedDir is a directory with a limited depth and path length. Code that archives it is
// recursive, so a deep enough DAG would use up all memory.
type boundedDir struct {
	files.Directory
	ctx    context.Context // context of the request, which is aborted at the limit
	levels int
	length int
}

// Entries implements files.Directory.
func (d boundedDir) Entries() files.DirIterator {
	return &boundedEntries{DirIterator: d.Directory.Entries(), dir: d}
}

type boundedEntries struct {
	files.DirIterator
	dir boundedDir
	err error
}

// Next implements files.DirIterator.
func (e *boundedEntries) Next() bool {
	if e.err != nil || !e.DirIterator.Next() {
		return false
	}
	_, isDir := e.DirIterator.Node().(files.Directory)
	if len(e.Name()) > e.dir.length || (isDir && e.dir.levels == 0) {
		e.err = fmt.Errorf("the directories are nested more deeply, or their paths are longer, than " +
			"this gateway archives")
		Abort(e.dir.ctx, http.StatusGone, e.err)
		return false
	}
	return true
}

// Node implements files.DirEntry.
func (e *boundedEntries) Node() files.Node {
	node := e.DirIterator.Node()
	if dir, ok := node.(files.Directory); ok {
		return boundedDir{dir, e.dir.ctx, e.dir.levels - 1, e.dir.length - len(e.Name()) - 1}
	}
	return node
}

// Err implements files.DirIterator.
func (e *boundedEntries) Err() error {
	if e.err != nil {
		return e.err
	}
	return e.DirIterator.Err()
}
