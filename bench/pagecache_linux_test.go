package bench

import (
	"errors"
	"os"
	"unsafe"

	"golang.org/x/sys/unix"
)

// dropPages removes a synced file from the page cache.
func dropPages(file *os.File) error {
	return unix.Fadvise(int(file.Fd()), 0, 0, unix.FADV_DONTNEED)
}

// cachedPages returns the result of mincore for a file.
func cachedPages(name string) ([]byte, error) {
	file, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		return nil, err
	}
	mapped, err := unix.Mmap(int(file.Fd()), 0, int(info.Size()), unix.PROT_READ, unix.MAP_SHARED)
	if err != nil {
		return nil, err
	}
	pages := make([]byte, (len(mapped)+os.Getpagesize()-1)/os.Getpagesize())
	if _, _, errno := unix.Syscall(unix.SYS_MINCORE, uintptr(unsafe.Pointer(&mapped[0])),
		uintptr(len(mapped)), uintptr(unsafe.Pointer(&pages[0]))); errno != 0 {
		err = errno
	}
	return pages, errors.Join(err, unix.Munmap(mapped))
}
