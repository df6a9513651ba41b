package raftstore

import (
	"github.com/hashicorp/raft-wal/types"

	"github.com/underlay/underlay/internal/disk"
)

// countedFiles counts the syncs of raft-wal's files.
type countedFiles struct {
	types.VFS
	volume *disk.Volume
}

// Create implements types.VFS.
func (c countedFiles) Create(dir, name string, size uint64) (types.WritableFile, error) {
	return c.counted(c.VFS.Create(dir, name, size))
}

// OpenWriter implements types.VFS.
func (c countedFiles) OpenWriter(dir, name string) (types.WritableFile, error) {
	return c.counted(c.VFS.OpenWriter(dir, name))
}

func (c countedFiles) counted(f types.WritableFile, err error) (types.WritableFile, error) {
	if err != nil {
		return nil, err
	}
	return countedFile{f, c.volume}, nil
}

type countedFile struct {
	types.WritableFile
	volume *disk.Volume
}

// Sync implements types.WritableFile.
func (f countedFile) Sync() error {
	f.volume.CountSync()
	return f.WritableFile.Sync()
}
