//go:build !unix

package runfile

import "os"

// soleWriter reports whether the directory exists. Its owner is unknown here.
func soleWriter(dir string) (uid int, ok bool) {
	info, err := os.Stat(dir)
	return os.Getuid(), err == nil && info.IsDir()
}

func grantedTo(int, os.FileInfo) bool { return true }
