package policy

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/underlay/underlay/internal/disk"
)

// savedCopy is the path of a list's copy, used at startup if the list cannot be fetched or read. If
// it is empty, no copy is kept.
type savedCopy string

// copyOf returns the copy in dir of a list from a URL or file.
func copyOf(dir, from string) savedCopy {
	if dir == "" {
		return ""
	}
	name := sha256.Sum256([]byte(from))
	return savedCopy(filepath.Join(dir, hex.EncodeToString(name[:8])+fileSuffix))
}

// wasUsed reports whether an earlier run has created the directory of the copies, and creates it.
func wasUsed(dir string) bool { return errors.Is(os.Mkdir(dir, 0o700), fs.ErrExist) }

// save replaces the copy if it differs, and creates its directory if needed.
func (c savedCopy) save(data []byte) error {
	if c == "" || fileEquals(string(c), data) {
		return nil
	}
	if err := os.MkdirAll(filepath.Dir(string(c)), 0o700); err != nil {
		return err
	}
	return disk.WritePrivate(string(c), data)
}

// fileEquals reports whether a file has this content.
func fileEquals(name string, data []byte) bool {
	f, err := os.Open(name)
	if err != nil {
		return false
	}
	defer f.Close()
	part := make([]byte, 64<<10)
	for {
		n, err := f.Read(part)
		if !bytes.HasPrefix(data, part[:n]) {
			return false
		}
		data = data[n:]
		if err != nil {
			return errors.Is(err, io.EOF) && len(data) == 0
		}
	}
}

// readFile returns the parsed list in a file, and its raw text.
func readFile(name, path string) (l *list, data []byte, err error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, nil, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return nil, nil, err
	}
	data, err = readAll(f, info.Size(), maxListBytes)
	if err == nil {
		l, err = readList(name, data)
	}
	return l, data, err
}
