package ipfs

import (
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/underlay/underlay/peer/ipfs/blocks"
	"github.com/underlay/underlay/peer/ipfs/packs"
)

// fingerprintOf identifies the files of a closed repository that say which content the node holds:
// the local pins, the datastore with the trees of files, and the list of adopted repositories.
//
// Pebble writes new files whenever it opens a database, so a run of any release changes the result.
// A stored token would not do, because release 0.6 would leave it in place.
func fingerprintOf(repo string) (sum packs.Fingerprint) {
	hash := sha256.New()
	for _, name := range []string{pinDir, datastoreDir, blocks.AdoptedFile} {
		if hashFiles(hash, os.DirFS(repo), name) != nil {
			rand.Read(sum[:]) // an unknown state matches no other
			return sum
		}
	}
	return packs.Fingerprint(hash.Sum(nil))
}

// hashFiles writes the names and contents of the files at or below root to hash. It does not read
// Pebble's tables, which never change and are described by the manifest.
func hashFiles(hash io.Writer, repo fs.FS, root string) error {
	return fs.WalkDir(repo, root, func(name string, entry fs.DirEntry, err error) error {
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		if err != nil {
			return err
		}
		fmt.Fprintln(hash, name)
		// Closing any descriptor of LOCK would release this process's lock on it.
		if entry.IsDir() || filepath.Ext(name) == ".sst" || entry.Name() == "LOCK" {
			return nil
		}
		file, err := repo.Open(name)
		if err != nil {
			return err
		}
		defer file.Close()
		_, err = io.Copy(hash, file)
		return err
	})
}
