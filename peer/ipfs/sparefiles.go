package ipfs

import (
	"os"
	"path/filepath"
	"strconv"
)

// spareFiles is the number of empty files that reserve inodes for opening the repository. Kubo
// needs them for its lock and its write test. With them a peer starts on a disk without free
// inodes.
const spareFiles = 2

func spareFile(repo string, i int) string {
	return filepath.Join(repo, "spare."+strconv.Itoa(i))
}

func removeSpareFiles(repo string) {
	for i := range spareFiles {
		_ = os.Remove(spareFile(repo, i)) // it may be absent
	}
}

// createSpareFiles creates as many of the spare files as fit on the disk.
func createSpareFiles(repo string) {
	for i := range spareFiles {
		if f, err := os.Create(spareFile(repo, i)); err == nil {
			_ = f.Close()
		}
	}
}
