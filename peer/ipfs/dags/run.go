package dags

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"os"
	"slices"
	"sort"
)

const (
	digestBytes = len(digest{})
	// pageDigests is the number of digests that one lookup reads.
	pageDigests = 128
	runBuffer   = 32 << 10
)

// sortedRun is a temporary file of sorted digests. It is written once and in order, which spares
// the disk the random writes of a hash table.
type sortedRun struct {
	file   *os.File
	length int
	firsts []digest // of each page
	page   [pageDigests * digestBytes]byte
}

func compare(a, b digest) int { return bytes.Compare(a[:], b[:]) }

// writeRun returns a run with sorted digests and those of other runs.
func writeRun(dir string, sorted []digest, others []*sortedRun) (*sortedRun, error) {
	file, err := os.CreateTemp(dir, "visits-")
	if err != nil {
		return nil, err
	}
	r, out := &sortedRun{file: file}, bufio.NewWriterSize(file, runBuffer)
	if err = os.Remove(file.Name()); err == nil { // so that a crash leaves nothing
		err = merge(sorted, others, func(d digest) error {
			if r.length%pageDigests == 0 {
				r.firsts = append(r.firsts, d)
			}
			r.length++
			_, err := out.Write(append(out.AvailableBuffer(), d[:]...))
			return err
		})
	}
	if err = errors.Join(err, out.Flush()); err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return r, nil
}

func closeRuns(runs []*sortedRun) {
	for _, r := range runs {
		_ = r.file.Close() // its content is no longer needed
	}
}

func (r *sortedRun) has(d digest) (bool, error) {
	after, found := slices.BinarySearchFunc(r.firsts, d, compare)
	if found || after == 0 {
		return found, nil
	}
	start := (after - 1) * pageDigests
	n := min(pageDigests, r.length-start)
	if _, err := r.file.ReadAt(r.page[:n*digestBytes], int64(start)*int64(digestBytes)); err != nil {
		return false, err
	}
	_, found = sort.Find(n, func(i int) int { return compare(d, digest(r.page[i*digestBytes:])) })
	return found, nil
}

// cursor reads a run in order.
type cursor struct {
	in   *bufio.Reader
	left int // after head
	head digest
}

// merge calls f for sorted digests and those of runs, in order.
func merge(sorted []digest, runs []*sortedRun, f func(digest) error) error {
	var cursors []*cursor
	for _, r := range runs {
		all := io.NewSectionReader(r.file, 0, int64(r.length)*int64(digestBytes))
		c := &cursor{in: bufio.NewReaderSize(all, runBuffer), left: r.length - 1}
		if _, err := io.ReadFull(c.in, c.head[:]); err != nil {
			return err
		}
		cursors = append(cursors, c)
	}
	for len(cursors) > 0 {
		least := slices.MinFunc(cursors, func(a, b *cursor) int { return compare(a.head, b.head) })
		for ; len(sorted) > 0 && compare(sorted[0], least.head) < 0; sorted = sorted[1:] {
			if err := f(sorted[0]); err != nil {
				return err
			}
		}
		if err := f(least.head); err != nil {
			return err
		}
		if least.left--; least.left < 0 {
			cursors = slices.DeleteFunc(cursors, func(c *cursor) bool { return c == least })
		} else if _, err := io.ReadFull(least.in, least.head[:]); err != nil {
			return err
		}
	}
	for _, d := range sorted {
		if err := f(d); err != nil {
			return err
		}
	}
	return nil
}
