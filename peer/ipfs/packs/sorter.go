package packs

import (
	"bufio"
	"bytes"
	"cmp"
	"container/heap"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	"github.com/multiformats/go-multihash"

	"github.com/underlay/underlay/internal/database"
	"github.com/underlay/underlay/internal/disk"
)

const (
	// sortedRunBytes is the size of the entries that a rebuild sorts in memory: half a million.
	sortedRunBytes = 32 << 20
	// sortedBatchBytes is the size of the batches in which they enter the index.
	sortedBatchBytes = 256 << 10
)

// entrySorter adds entries to a new index in the order of their hashes. In any other order, Pebble
// would rewrite each of them many times. The last entry of a hash wins.
//
// It sorts runs of entries in memory, and merges them from temporary files. A record in a run has
// a hash and a location, each after its length as a uvarint.
type entrySorter struct {
	db       *database.DB
	dir      string // for the files, which have no names
	volume   *disk.Volume
	runBytes int

	records []byte // of the current run, unsorted
	order   []recordRef
	files   []*os.File // the earlier runs, oldest first
}

// recordRef is a record in memory.
type recordRef struct {
	key      uint64 // see sortKey
	from, to uint32
}

func (s *entrySorter) add(hash multihash.Multihash, at location) error {
	from := len(s.records)
	for _, field := range [][]byte{hash, at.encode()} {
		s.records = append(binary.AppendUvarint(s.records, uint64(len(field))), field...)
	}
	s.order = append(s.order, recordRef{sortKey(hash), uint32(from), uint32(len(s.records))})
	if len(s.records) < s.runBytes || s.spill() == nil {
		return nil
	}
	return s.flush() // a full disk only costs time
}

// writeRun writes the records in memory in their order. Only the hashes' first bytes count, which
// is enough for Pebble.
func (s *entrySorter) writeRun(w io.Writer) error {
	slices.SortFunc(s.order, func(a, b recordRef) int {
		if a.key != b.key {
			return cmp.Compare(a.key, b.key)
		}
		return cmp.Compare(a.from, b.from)
	})
	buffered := bufio.NewWriterSize(w, writeBuffer)
	for _, r := range s.order {
		_, _ = buffered.Write(s.records[r.from:r.to]) // Flush returns the error
	}
	return buffered.Flush()
}

// spill moves the records in memory to a file.
func (s *entrySorter) spill() error {
	file, err := os.CreateTemp(s.dir, "run-")
	if err != nil {
		return err
	}
	err = errors.Join(os.Remove(file.Name()), s.writeRun(observedFile{file, s.volume}))
	if err != nil {
		return errors.Join(err, file.Close())
	}
	s.files, s.records, s.order = append(s.files, file), s.records[:0], s.order[:0]
	return nil
}

// flush adds all entries so far to the index.
func (s *entrySorter) flush() error {
	defer s.close()
	var runs []io.Reader
	for _, file := range s.files {
		runs = append(runs, io.NewSectionReader(observedFile{file, s.volume}, 0, 1<<62))
	}
	last := bytes.NewBuffer(make([]byte, 0, len(s.records)))
	if err := s.writeRun(last); err != nil {
		return err
	}
	b := s.db.NewBatch()
	defer b.Close()
	err := mergeRuns(append(runs, last), func(r *runReader) error {
		if err := b.Set(blockKey(r.hash), r.location, nil); err != nil || b.Len() < sortedBatchBytes {
			return err
		}
		defer b.Reset()
		return b.Commit(pebble.NoSync)
	})
	if err != nil {
		return err
	}
	return b.Commit(pebble.NoSync)
}

// close drops the entries that are not in the index yet.
func (s *entrySorter) close() {
	for _, file := range s.files {
		_ = file.Close() // nothing in it is needed
	}
	s.files, s.records, s.order = nil, nil, nil
}

// runReader is at one record of a run.
type runReader struct {
	in             *bufio.Reader
	age            int // of the run; the oldest has 0
	key            uint64
	hash, location []byte
}

// next reads the next record, and reports whether there is one.
func (r *runReader) next() (bool, error) {
	if _, err := r.in.Peek(1); err == io.EOF {
		return false, nil
	}
	for _, field := range []*[]byte{&r.hash, &r.location} {
		length, err := binary.ReadUvarint(r.in)
		if err == nil {
			*field = slices.Grow((*field)[:0], int(length))[:length]
			_, err = io.ReadFull(r.in, *field)
		}
		if err != nil {
			return false, fmt.Errorf("read sorted entries: %w", err)
		}
	}
	r.key = sortKey(r.hash)
	return true, nil
}

// mergeRuns calls f for the records of all runs, in their order. Of two with the same key, the one
// of the older run comes first.
func mergeRuns(runs []io.Reader, f func(*runReader) error) error {
	var open runHeap
	for age, run := range runs {
		r := &runReader{in: bufio.NewReaderSize(run, writeBuffer), age: age}
		if more, err := r.next(); err != nil {
			return err
		} else if more {
			heap.Push(&open, r)
		}
	}
	for len(open) > 0 {
		if err := f(open[0]); err != nil {
			return err
		}
		if more, err := open[0].next(); err != nil {
			return err
		} else if more {
			heap.Fix(&open, 0)
		} else {
			heap.Pop(&open)
		}
	}
	return nil
}

// runHeap implements heap.Interface.
type runHeap []*runReader

func (h runHeap) Len() int      { return len(h) }
func (h runHeap) Swap(i, j int) { h[i], h[j] = h[j], h[i] }
func (h *runHeap) Push(r any)   { *h = append(*h, r.(*runReader)) }

func (h runHeap) Less(i, j int) bool {
	return h[i].key < h[j].key || h[i].key == h[j].key && h[i].age < h[j].age
}

func (h *runHeap) Pop() any {
	last := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return last
}
