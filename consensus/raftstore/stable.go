package raftstore

import (
	"encoding/binary"
	"fmt"
)

// Set implements raft.StableStore.
func (l *Log) Set(key, value []byte) error {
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
