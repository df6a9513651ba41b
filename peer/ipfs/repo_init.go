package ipfs

import (
	"io/fs"
	"os"
	"path/filepath"

	kuboconfig "github.com/ipfs/kubo/config"
	"github.com/ipfs/kubo/repo/fsrepo"

	"github.com/underlay/underlay/internal/disk"
)

// initRepo creates the repository in dir atomically. Kubo does not sync the files that it creates,
// so a power cut soon after the first start could leave empty files, and a node without an
// identity.
func initRepo(dir string, tree map[string]any) error {
	conf, err := kuboconfig.FromMap(tree)
	if err != nil {
		return err
	}
	// The user created the directory. It may be a mount point, which cannot be replaced.
	if _, err := os.Stat(dir); err == nil {
		return fillRepo(dir, conf)
	}
	draft := dir + ".new"
	if err := os.RemoveAll(draft); err != nil { // left over from an interrupted first start
		return err
	}
	if err := fillRepo(draft, conf); err != nil {
		return err
	}
	if err := os.Rename(draft, dir); err != nil {
		return err
	}
	return disk.SyncDir(filepath.Dir(dir))
}

// fillRepo creates and syncs the repository's files, including those of its datastores.
func fillRepo(dir string, conf *kuboconfig.Config) error {
	// CheckOwnRepo needs this directory after an interrupted first start.
	if err := os.MkdirAll(filepath.Join(dir, pinDir), 0o700); err != nil {
		return err
	}
	if err := fsrepo.Init(dir, conf); err != nil {
		return err
	}
	r, err := fsrepo.Open(dir)
	if err != nil {
		return err
	}
	if err := r.Close(); err != nil {
		return err
	}
	return syncTree(dir)
}

// syncTree syncs every file and directory below dir.
func syncTree(dir string) error {
	return filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || (!entry.IsDir() && !entry.Type().IsRegular()) {
			return err
		}
		return disk.SyncDir(path) // it syncs files too
	})
}
