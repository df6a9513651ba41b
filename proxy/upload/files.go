package upload

import "github.com/ipfs/boxo/files"

// MapFiles returns a node in which change has replaced each regular file, at any depth.
func MapFiles(node files.Node, change func(files.File) files.File) files.Node {
	switch node := node.(type) {
	case files.Directory:
		return mappedDirectory{node, change}
	case *files.Symlink: // importers know it by its type
	case files.File:
		return change(node)
	}
	return node
}

type mappedDirectory struct {
	files.Directory
	change func(files.File) files.File
}

// Entries implements files.Directory.
func (d mappedDirectory) Entries() files.DirIterator {
	return mappedEntries{d.Directory.Entries(), d.change}
}

type mappedEntries struct {
	files.DirIterator
	change func(files.File) files.File
}

// Node implements files.DirIterator.
func (e mappedEntries) Node() files.Node { return MapFiles(e.DirIterator.Node(), e.change) }
