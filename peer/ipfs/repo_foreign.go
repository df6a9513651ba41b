package ipfs

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	kuboconfig "github.com/ipfs/kubo/config"

	"github.com/underlay/underlay/peer/ipfs/blockfiles"
)

// CheckOwnRepo returns an error if dir has the repository of a stock kubo. Open would overwrite its
// configuration and discard its pins. CheckOwnRepo writes nothing, and accepts an absent dir.
func CheckOwnRepo(dir string) error {
	has := func(name string) bool {
		_, err := os.Lstat(filepath.Join(dir, name)) // Open reports an unreadable directory
		return err == nil
	}
	if !has(kuboconfig.DefaultConfigFile) && !has(specFile) {
		return nil
	}
	// With a custom Datastore.Spec, and in release 0.1, the specification looks like kubo's.
	ownFiles := []string{pinDir, spareFile("", 0), blockfiles.FileDir}
	spec, _ := os.ReadFile(filepath.Join(dir, specFile))
	if slices.ContainsFunc(ownFiles, has) || bytes.Contains(spec, []byte(blockStoreType)) {
		return nil
	}
	return fmt.Errorf("%s is a repository of kubo, and was left unchanged; start the peer with "+
		"another data_dir, and then take over the content with \"underlay adopt %[1]s\"", dir)
}
