package database

import (
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
)

// fingerprintVersion voids the fingerprints of release 0.7, which also took them of databases whose
// last changes were not saved.
const fingerprintVersion = 2

// Fingerprint identifies one state of closed databases and other files, given by their paths below
// dir. It is random if a file is unreadable, because an unknown state matches no other.
//
// Pebble writes new files whenever it opens a database, so a run of any release changes the result.
// A stored token would not do, because another release would leave it in place.
func Fingerprint(dir string, paths ...string) (sum [sha256.Size]byte) {
	hash := sha256.New()
	fmt.Fprintln(hash, fingerprintVersion)
	for _, name := range paths {
		if hashFiles(hash, os.DirFS(dir), name) != nil {
			rand.Read(sum[:])
			return sum
		}
	}
	return [sha256.Size]byte(hash.Sum(nil))
}

// hashFiles writes the names and contents of the files at or below root to hash. It does not read
// Pebble's tables, which never change and are described by the manifest.
func hashFiles(hash io.Writer, dir fs.FS, root string) error {
	return fs.WalkDir(dir, root, func(name string, entry fs.DirEntry, err error) error {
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
		file, err := dir.Open(name)
		if err != nil {
			return err
		}
		defer file.Close()
		_, err = io.Copy(hash, file)
		return err
	})
}
