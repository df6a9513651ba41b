package raftstore

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"sync/atomic"
)

const (
	markName = "end"
	markLen  = 12 // the entry (8 bytes, big endian) and the CRC-32C of these (4 bytes, big endian)
)

// endMarker is a file with the index of the log's last entry. Upstream: raft-wal's recoverTail
// silently drops a damaged end of the log, because a power cut may have torn an append that was
// never acknowledged. The marker distinguishes that from the loss of acknowledged entries.
//
// It is written after each append without a sync. After a power cut it may be behind the log, but
// never ahead.
type endMarker struct {
	file *os.File
	at   atomic.Uint64 // 0: unknown, or the log is empty
}

// openEndMarker reads the marker. A missing or damaged one counts as unknown.
func openEndMarker(path string) (*endMarker, error) {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, fmt.Errorf("open end of raft log: %w", err)
	}
	m := &endMarker{file: f}
	b := make([]byte, markLen)
	if n, _ := f.ReadAt(b, 0); n == markLen && crc32c(b[:8]) == binary.BigEndian.Uint32(b[8:]) {
		m.at.Store(binary.BigEndian.Uint64(b))
	}
	return m, nil
}

func (m *endMarker) set(last uint64) error {
	if last == m.at.Load() {
		return nil
	}
	b := binary.BigEndian.AppendUint64(nil, last)
	b = binary.BigEndian.AppendUint32(b, crc32c(b))
	if _, err := m.file.WriteAt(b, 0); err != nil {
		return fmt.Errorf("write the mark: %w", err)
	}
	m.at.Store(last)
	return nil
}

// clear makes the marker unknown, before the end of the log is deleted.
func (m *endMarker) clear() error {
	if err := m.set(0); err != nil {
		return err
	}
	return m.file.Sync()
}

func (m *endMarker) close() error { return errors.Join(m.file.Sync(), m.file.Close()) }
