package raftstore

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"

	"github.com/underlay/underlay/internal/disk"
)

// The meta file holds raft's term and vote, which must never be lost, and the list of the log's
// files. It is one frame, see files.go.
//
// It is padded with zeros to metaBytes. It is replaced as a whole: the new content goes to a
// preallocated spare file, then the two files are exchanged. An election thus needs no free space.
// There is always one complete file, and damage cannot make it look like an older one.
const (
	metaName  = "meta"
	spareName = "meta.spare"
	walSuffix = ".wal" // the suffix of raft-wal's files
	metaMagic = "ULRM"
	metaBytes = 64 << 10
)

// meta implements raft-wal's types.MetaStore.
type meta struct {
	dir, path string

	mu      sync.Mutex
	loaded  bool
	content metaContent
}

type metaContent struct {
	Log    types.PersistentState `json:"Log"`
	Stable map[string][]byte     `json:"Stable"`
}

func newMeta(dir string) *meta {
	return &meta{dir: dir, path: filepath.Join(dir, metaName)}
}

// Load implements types.MetaStore.
func (m *meta) Load(string) (types.PersistentState, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.loaded {
		return m.content.Log, nil
	}
	data, err := os.ReadFile(m.path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		// Upstream: raft-wal's Open deletes all files that the meta store does not list. A new meta file
		// would list none.
		files, err := list(m.dir, walSuffix)
		if err != nil {
			return types.PersistentState{}, fmt.Errorf("open raft log: %w", err)
		}
		if len(files) > 0 {
			return types.PersistentState{}, fmt.Errorf("%w: %s is missing, but not the log's other files",
				ErrCorrupt, m.path)
		}
		if err := m.save(metaContent{Stable: make(map[string][]byte)}); err != nil {
			return types.PersistentState{}, err
		}
	case err != nil:
		return types.PersistentState{}, fmt.Errorf("read %s: %w", m.path, err)
	default:
		m.content, err = decodeMeta(data)
		if err != nil {
			return types.PersistentState{}, fmt.Errorf("read %s: %w", m.path, err)
		}
	}
	m.loaded = true
	return m.content.Log, m.prepareSpare()
}

// CommitState implements types.MetaStore.
func (m *meta) CommitState(s types.PersistentState) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.save(metaContent{Log: s, Stable: m.content.Stable})
}

// GetStable implements types.MetaStore.
func (m *meta) GetStable(key []byte) ([]byte, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Clone(m.content.Stable[string(key)]), nil
}

// SetStable implements types.MetaStore.
func (m *meta) SetStable(key, value []byte) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	next := metaContent{Log: m.content.Log, Stable: make(map[string][]byte)}
	maps.Copy(next.Stable, m.content.Stable)
	next.Stable[string(key)] = slices.Clone(value)
	return m.save(next)
}

// Close implements types.MetaStore. It does nothing: files are open only while in use, and meta
// outlives a repair of the log.
func (m *meta) Close() error { return nil }

// save replaces the content: it writes the spare file and exchanges it with the meta file.
func (m *meta) save(c metaContent) error {
	spare := filepath.Join(m.dir, spareName)
	data, err := encodeMeta(c)
	if err == nil {
		err = writeSynced(spare, data)
	}
	if err == nil {
		err = swap(spare, m.path)
	}
	if err == nil {
		err = disk.SyncDir(m.dir)
	}
	if err != nil {
		return fmt.Errorf("write %s: %w", m.path, err)
	}
	m.content = c
	return nil
}

// prepareSpare preallocates the spare file.
func (m *meta) prepareSpare() error {
	spare := filepath.Join(m.dir, spareName)
	if info, err := os.Stat(spare); err == nil && info.Size() >= metaBytes {
		return nil
	}
	if err := writeSynced(spare, make([]byte, metaBytes)); err != nil {
		return fmt.Errorf("write %s: %w", spare, err)
	}
	return nil
}

// removeUnallocated deletes the last file of the log if the disk had no space for it when it was
// created. Such a file is too small and blank; others are created at full size. Upstream:
// raft-wal's FS.Create leaves the file behind when its preallocation fails, and Open then uses it
// as it is.
func (m *meta) removeUnallocated() error {
	state, err := m.Load(m.dir)
	if err != nil || len(state.Segments) == 0 {
		return err
	}
	tail := state.Segments[len(state.Segments)-1]
	path := filepath.Join(m.dir, segment.FileName(tail))
	info, err := os.Stat(path)
	if err != nil || info.Size() >= int64(tail.SizeLimit) || !isBlank(path) {
		return nil // raft-wal handles a missing file
	}
	return os.Remove(path)
}

// isBlank reports whether a file holds nothing but zeros.
func isBlank(path string) bool {
	data, err := os.ReadFile(path)
	return err == nil && strings.Trim(string(data), "\x00") == ""
}

func encodeMeta(c metaContent) ([]byte, error) {
	b, err := encodeFrame(metaMagic, c)
	if err != nil {
		return nil, err
	}
	return append(b, make([]byte, max(0, metaBytes-len(b)))...), nil
}

func decodeMeta(b []byte) (c metaContent, err error) {
	_, err = readFrame(bytes.NewReader(b), metaMagic, &c)
	if c.Stable == nil {
		c.Stable = make(map[string][]byte)
	}
	return c, err
}

// Set implements raft.StableStore.
func (l *Log) Set(key, value []byte) error {
	defer l.opts.Volume.Begin().End()
	if err := l.failure(); err != nil {
		return err
	}
	err := l.meta.SetStable(key, value)
	if err != nil && !isFull(err) {
		return l.fail(err)
	}
	return err
}

// Get implements raft.StableStore.
func (l *Log) Get(key []byte) ([]byte, error) { return l.meta.GetStable(key) }

// SetUint64 implements raft.StableStore.
func (l *Log) SetUint64(key []byte, value uint64) error {
	return l.Set(key, binary.BigEndian.AppendUint64(nil, value))
}

// GetUint64 implements raft.StableStore.
func (l *Log) GetUint64(key []byte) (uint64, error) {
	v, err := l.Get(key)
	if err != nil || len(v) == 0 {
		return 0, err
	}
	if len(v) != 8 {
		return 0, fmt.Errorf("%w: %s: value of %q has %d bytes", ErrCorrupt, l.meta.path, key, len(v))
	}
	return binary.BigEndian.Uint64(v), nil
}
