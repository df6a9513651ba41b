package disk

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

func TestNameUser(t *testing.T) {
	user := fmt.Sprintf("user %d and group %d", os.Geteuid(), os.Getegid())
	for err, named := range map[error]bool{
		fmt.Errorf("lock: %w", &fs.PathError{Op: "open", Path: "/a", Err: unix.EACCES}): true,
		&fs.PathError{Op: "open", Path: "/a", Err: unix.ENOENT}:                         false,
		os.NewSyscallError("bind", unix.EACCES):                                         false,
	} {
		got := NameUser(err)
		if !errors.Is(got, err) || strings.Contains(got.Error(), user) != named {
			t.Errorf("%v: got %v", err, got)
		}
	}
	if err := NameUser(nil); err != nil {
		t.Errorf("no error: got %v", err)
	}
}
