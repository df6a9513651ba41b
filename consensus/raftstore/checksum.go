package raftstore

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"github.com/hashicorp/raft"
)

// The checksum of an entry is at the end of its extensions, which raft does not use itself.
// Upstream: raft-wal verifies its own checksums only for the last append, in recoverTail, and never
// when it reads an entry.
const sumLen = 4

func withChecksum(e *raft.Log) *raft.Log {
	sealed := *e
	sealed.Extensions = binary.BigEndian.AppendUint32(append([]byte(nil), e.Extensions...),
		checksum(e))
	return &sealed
}

// stripChecksum verifies the checksum of an entry and removes it.
func stripChecksum(index uint64, e *raft.Log) error {
	n := len(e.Extensions) - sumLen
	if n < 0 {
		return errors.New("no checksum")
	}
	want := binary.BigEndian.Uint32(e.Extensions[n:])
	e.Extensions = e.Extensions[:n:n]
	if n == 0 {
		e.Extensions = nil
	}
	if got := checksum(e); got != want || e.Index != index {
		return fmt.Errorf("checksum %x, expected %x", got, want)
	}
	return nil
}

func checksum(e *raft.Log) uint32 {
	table := crc32.MakeTable(crc32.Castagnoli)
	head := binary.BigEndian.AppendUint64(nil, e.Index)
	head = binary.BigEndian.AppendUint64(head, e.Term)
	head = append(head, byte(e.Type))
	head = binary.BigEndian.AppendUint64(head, uint64(len(e.Data)))
	sum := crc32.Update(crc32.Checksum(head, table), table, e.Data)
	return crc32.Update(sum, table, e.Extensions)
}
