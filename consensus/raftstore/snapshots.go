package raftstore

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"hash/crc64"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/underlay/underlay/internal/disk"
)

// A snapshot is one file:
//
//	a frame with the header, see files.go
//	the state machine's content
//	CRC-64 of that content (8 bytes, big endian)
const (
	snapMagic  = "ULSN"
	snapSuffix = ".snap"
	tempSuffix = ".tmp"
)

// snapHeader is the metadata that raft needs for a snapshot.
type snapHeader struct {
	Version            raft.SnapshotVersion `json:"Version"`
	Index              uint64               `json:"Index"`
	Term               uint64               `json:"Term"`
	Configuration      raft.Configuration   `json:"Configuration"`
	ConfigurationIndex uint64               `json:"ConfigurationIndex"`
}

// errObsolete refuses a snapshot that is older than the stored one.
var errObsolete = errors.New("a newer snapshot is stored")

// Snapshots is raft's snapshot store. It keeps the snapshot with the highest index.
type Snapshots struct {
	dir string
	mu  sync.Mutex // serializes changes to the files
}

var _ raft.SnapshotStore = (*Snapshots)(nil)

// OpenSnapshots opens or creates a store in dir and deletes unfinished snapshots.
func OpenSnapshots(dir string) (*Snapshots, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("create snapshot directory: %w", err)
	}
	if err := removeAll(dir, tempSuffix, ""); err != nil {
		return nil, fmt.Errorf("delete unfinished snapshots: %w", err)
	}
	return &Snapshots{dir: dir}, nil
}

func (s *Snapshots) path(id string) string { return filepath.Join(s.dir, id+snapSuffix) }

// List implements raft.SnapshotStore.
func (s *Snapshots) List() ([]*raft.SnapshotMeta, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	files, err := list(s.dir, snapSuffix)
	if err != nil {
		return nil, fmt.Errorf("list snapshots in %s: %w", s.dir, err)
	}
	var list []*raft.SnapshotMeta
	for _, f := range files {
		m, r, err := openSnapshot(f)
		if err != nil {
			return nil, err
		}
		if err := r.Close(); err != nil {
			return nil, fmt.Errorf("list snapshots in %s: %w", s.dir, err)
		}
		list = append(list, m)
	}
	slices.SortFunc(list, func(a, b *raft.SnapshotMeta) int {
		return cmp.Or(cmp.Compare(b.Term, a.Term), cmp.Compare(b.Index, a.Index), cmp.Compare(b.ID, a.ID))
	})
	return list, nil
}

// Open implements raft.SnapshotStore. The reader verifies the checksum at the end and fails there
// if it is wrong.
func (s *Snapshots) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return openSnapshot(s.path(id))
}

func openSnapshot(path string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, nil, fmt.Errorf("open snapshot: %w", err)
	}
	m, err := readHeader(f)
	if err != nil {
		return nil, nil, errors.Join(fmt.Errorf("open snapshot %s: %w", path, err), f.Close())
	}
	m.ID = strings.TrimSuffix(filepath.Base(path), snapSuffix)
	r := &snapReader{file: f, path: path, left: m.Size, sum: newSum()}
	r.buf = bufio.NewReaderSize(f, 64<<10)
	return m, r, nil
}

func newSum() hash.Hash64 { return crc64.New(crc64.MakeTable(crc64.ECMA)) }

// readHeader reads the header and leaves f at the state machine's content.
func readHeader(f *os.File) (*raft.SnapshotMeta, error) {
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	var h snapHeader
	head, err := readFrame(f, snapMagic, &h)
	if err != nil {
		return nil, err
	}
	size := info.Size() - head - crc64.Size
	if size < 0 {
		return nil, fmt.Errorf("%w: cut off", ErrCorrupt)
	}
	return &raft.SnapshotMeta{
		Version: h.Version, Index: h.Index, Term: h.Term, Size: size,
		Configuration: h.Configuration, ConfigurationIndex: h.ConfigurationIndex,
	}, nil
}

// snapReader reads the state machine's content of a snapshot.
type snapReader struct {
	file *os.File
	path string
	buf  *bufio.Reader
	left int64
	sum  hash.Hash64
	end  error // result at the end, nil before it
}

// Read implements io.Reader.
func (r *snapReader) Read(b []byte) (int, error) {
	if r.left == 0 {
		if r.end == nil {
			r.end = r.verify()
		}
		return 0, r.end
	}
	n, err := r.buf.Read(b[:min(int64(len(b)), r.left)])
	r.left -= int64(n)
	r.sum.Write(b[:n]) // a hash never fails
	if r.left > 0 {
		if errors.Is(err, io.EOF) {
			err = fmt.Errorf("read snapshot %s: %w: cut off", r.path, ErrCorrupt)
		}
		return n, err
	}
	// Some readers know the size and never read to EOF, so the last chunk must report any damage.
	r.end = r.verify()
	if !errors.Is(r.end, io.EOF) {
		return n, r.end
	}
	return n, nil
}

func (r *snapReader) verify() error {
	var want [8]byte
	if _, err := io.ReadFull(r.buf, want[:]); err != nil {
		return fmt.Errorf("read snapshot %s: %w", r.path, err)
	}
	if r.sum.Sum64() != binary.BigEndian.Uint64(want[:]) {
		return fmt.Errorf("read snapshot %s: %w: wrong checksum", r.path, ErrCorrupt)
	}
	return io.EOF
}

// Close implements io.Closer.
func (r *snapReader) Close() error { return r.file.Close() }

// Create implements raft.SnapshotStore.
func (s *Snapshots) Create(version raft.SnapshotVersion, index, term uint64,
	conf raft.Configuration, confIndex uint64, _ raft.Transport) (raft.SnapshotSink, error) {
	head, err := encodeFrame(snapMagic, snapHeader{
		Version: version, Index: index, Term: term, Configuration: conf, ConfigurationIndex: confIndex,
	})
	if err != nil {
		return nil, fmt.Errorf("create snapshot: %w", err)
	}
	k := &sink{store: s, id: fmt.Sprintf("%d-%d-%d", term, index, time.Now().UnixNano()),
		index: index, sum: newSum()}
	k.file, err = os.Create(filepath.Join(s.dir, k.id+tempSuffix))
	if err != nil {
		return nil, fmt.Errorf("create snapshot: %w", err)
	}
	k.buf = bufio.NewWriterSize(k.file, 64<<10)
	if _, err := k.buf.Write(head); err != nil {
		return nil, errors.Join(fmt.Errorf("create snapshot: %w", err), k.Cancel())
	}
	return k, nil
}

// sink writes one snapshot to a temporary file and renames it when it is complete and synced.
type sink struct {
	store *Snapshots
	id    string
	index uint64
	file  *os.File
	buf   *bufio.Writer
	sum   hash.Hash64
	done  bool
}

// ID implements raft.SnapshotSink.
func (s *sink) ID() string { return s.id }

// Write implements io.Writer.
func (s *sink) Write(b []byte) (int, error) {
	s.sum.Write(b) // a hash never fails
	n, err := s.buf.Write(b)
	if err != nil {
		return n, fmt.Errorf("write snapshot %s: %w", s.file.Name(), err)
	}
	return n, nil
}

// Cancel implements raft.SnapshotSink.
func (s *sink) Cancel() error {
	if s.done {
		return nil
	}
	s.done = true
	return errors.Join(s.file.Close(), os.Remove(s.file.Name()))
}

// Close implements raft.SnapshotSink. It fails if a newer snapshot is stored, as when a peer has
// installed the leader's while it wrote its own. After a success raft would go back to this one.
func (s *sink) Close() error {
	if s.done {
		return nil
	}
	err := s.finish()
	if err != nil {
		return errors.Join(fmt.Errorf("write snapshot %s: %w", s.file.Name(), err), s.Cancel())
	}
	s.done = true
	s.store.mu.Lock()
	defer s.store.mu.Unlock()
	err = s.store.checkNewest(s.index)
	if err == nil {
		err = os.Rename(s.file.Name(), s.store.path(s.id))
	}
	if err != nil {
		return errors.Join(fmt.Errorf("write snapshot %s: %w", s.id, err), os.Remove(s.file.Name()))
	}
	if err := disk.SyncDir(s.store.dir); err != nil {
		return fmt.Errorf("write snapshot %s: %w", s.store.path(s.id), err)
	}
	if err := removeAll(s.store.dir, snapSuffix, s.store.path(s.id)); err != nil {
		return fmt.Errorf("delete old snapshots: %w", err)
	}
	return nil
}

// checkNewest fails if a stored snapshot ends after an index. One with a damaged header does not
// count, so that it can be replaced. The caller holds the mutex.
func (s *Snapshots) checkNewest(index uint64) error {
	files, err := list(s.dir, snapSuffix)
	if err != nil {
		return err
	}
	for _, f := range files {
		m, r, err := openSnapshot(f)
		if errors.Is(err, ErrCorrupt) {
			continue
		}
		if err != nil {
			return err
		}
		_ = r.Close() // the file was only read
		if m.Index > index {
			return fmt.Errorf("%w, of entry %d", errObsolete, m.Index)
		}
	}
	return nil
}

func (s *sink) finish() error {
	if _, err := s.buf.Write(binary.BigEndian.AppendUint64(nil, s.sum.Sum64())); err != nil {
		return err
	}
	if err := s.buf.Flush(); err != nil {
		return err
	}
	if err := s.file.Sync(); err != nil {
		return err
	}
	return s.file.Close()
}
