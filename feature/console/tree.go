package console

// treeBackend reads and changes the entries of a file tree. Paths start with a slash.
type treeBackend interface {
	// stat returns the entry at a path. Its error has the status 404 if nothing is there.
	stat(p string) (entry, error)
	mkdir(p string) error
	move(from, to string, moved entry) error
	remove(p string, folder bool) error
	// addInto stores the request's upload in a folder.
	addInto(folder string) error
	// replace replaces the file or folder p with the request's upload.
	replace(p string) error
}
