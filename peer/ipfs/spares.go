package ipfs

import (
	"os"
	"path/filepath"
	"strconv"
)

// spares is the number of empty files that reserve inodes for opening the repository. Kubo needs
// them for its lock and its write test. With them a peer starts on a disk without free inodes.
const spares = 2

func spareFile(repo string, i int) string {
	return filepath.Join(repo, "spare."+strconv.Itoa(i))
}

// freeSpares removes the spare files.
func freeSpares(repo string) {
	for i := range spares {
		_ = os.Remove(spareFile(repo, i)) // it may be absent
	}
}

// keepSpares creates as many of the spare files as there is room for.
func keepSpares(repo string) {
	for i := range spares {
		if f, err := os.Create(spareFile(repo, i)); err == nil {
			_ = f.Close()
		}
	}
}
