package raftstore

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/underlay/underlay/internal/disk"
)

// list returns the paths of the files in dir with a suffix, in order. filepath.Glob would find none
// in a directory with a bracket in its path.
func list(dir, suffix string) (paths []string, err error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		if strings.HasSuffix(e.Name(), suffix) {
			paths = append(paths, filepath.Join(dir, e.Name()))
		}
	}
	return paths, nil
}

// writeSynced writes data to the start of a file and syncs it. The file keeps its size.
func writeSynced(path string, data []byte) error {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(data, 0)
	if err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}

// removeAll deletes the files in dir with a suffix, except the path keep.
func removeAll(dir, suffix, keep string) error {
	files, err := list(dir, suffix)
	if err != nil {
		return err
	}
	for _, f := range files {
		if f == keep {
			continue
		}
		if err := os.Remove(f); err != nil {
			return err
		}
	}
	return nil
}

// The meta file and the snapshots begin with a frame:
//
//	4 bytes magic, version byte, length (4 bytes, big endian), JSON
//	CRC-32C of everything before it (4 bytes, big endian)
const (
	frameVersion = 1
	frameHeader  = 4 + 1 + 4
	maxFrame     = 16 << 20
)

func crc32c(b []byte) uint32 { return crc32.Checksum(b, crc32.MakeTable(crc32.Castagnoli)) }

func encodeFrame(magic string, content any) ([]byte, error) {
	text, err := json.Marshal(content)
	if err != nil {
		return nil, err
	}
	b := append([]byte(magic), frameVersion)
	b = append(binary.BigEndian.AppendUint32(b, uint32(len(text))), text...)
	return binary.BigEndian.AppendUint32(b, crc32c(b)), nil
}

// readFrame reads exactly one frame into content, and returns its size. Errors match ErrCorrupt or
// disk.ErrVersion.
func readFrame(r io.Reader, magic string, content any) (size int64, err error) {
	b := make([]byte, frameHeader)
	if _, err := io.ReadFull(r, b); err != nil {
		return 0, fmt.Errorf("%w: header: %w", ErrCorrupt, err)
	}
	version := b[4]
	n := binary.BigEndian.Uint32(b[5:])
	if string(b[:4]) != magic || n > maxFrame {
		return 0, fmt.Errorf("%w: header %x", ErrCorrupt, b)
	}
	b = append(b, make([]byte, n+4)...)
	if _, err := io.ReadFull(r, b[frameHeader:]); err != nil {
		return 0, fmt.Errorf("%w: cut off: %w", ErrCorrupt, err)
	}
	end := len(b) - 4
	if crc32c(b[:end]) != binary.BigEndian.Uint32(b[end:]) {
		return 0, fmt.Errorf("%w: wrong checksum", ErrCorrupt)
	}
	if version != frameVersion {
		return 0, fmt.Errorf("version %d: %w", version, disk.ErrVersion)
	}
	if err := json.Unmarshal(b[frameHeader:end], content); err != nil {
		return 0, fmt.Errorf("%w: %w", ErrCorrupt, err)
	}
	return int64(len(b)), nil
}
