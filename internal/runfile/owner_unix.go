//go:build unix

package runfile

import (
	"os"
	"os/user"
	"slices"
	"strconv"
	"syscall"
)

// soleWriter returns the owner of a directory, if no other user can write to it. That matters,
// because clients send credentials to the addresses in its files.
func soleWriter(dir string) (uid int, ok bool) {
	info, err := os.Stat(dir)
	if err != nil || !info.IsDir() || info.Mode().Perm()&0o022 != 0 {
		return 0, false
	}
	return int(info.Sys().(*syscall.Stat_t).Uid), true
}

// grantedTo reports whether a user may read a file as its owner or through its group. The mode for
// all other users proves nothing, because a closed directory may protect the file.
func grantedTo(uid int, file os.FileInfo) bool {
	stat := file.Sys().(*syscall.Stat_t)
	if int(stat.Uid) == uid {
		return true
	}
	u, err := user.LookupId(strconv.Itoa(uid))
	if err != nil || file.Mode().Perm()&0o040 == 0 {
		return false
	}
	groups, _ := u.GroupIds() // none after an error
	return slices.Contains(groups, strconv.Itoa(int(stat.Gid)))
}
