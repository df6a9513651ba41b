package upload

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
)

const (
	// backlogMemory is the part that is kept in memory. The rest goes to a file.
	backlogMemory = 256 << 10
	// maxOverflow is how much more is kept in memory if the file fails. Requests that free space, such
	// as a long list of unpins, thus work on a full disk.
	maxOverflow = 32 << 20
)

// Backlog is a buffer for bodies of any length. It uses memory first, and then an unnamed
// temporary file.
type Backlog struct {
	memoryLimit int64 // 0: backlogMemory

	// The content is in memory, file and overflow, in this order.
	memory   bytes.Buffer
	file     *os.File
	fileSize int64
	fileErr  error // why the file takes no more content
	overflow bytes.Buffer
}

// Write implements io.Writer.
func (s *Backlog) Write(p []byte) (int, error) {
	if s.Size()+int64(len(p)) <= cmp.Or(s.memoryLimit, backlogMemory) {
		return s.memory.Write(p)
	}
	var n int
	if s.fileErr == nil {
		n, s.fileErr = s.writeFile(p)
		s.fileSize += int64(n)
	}
	if s.overflow.Len()+len(p[n:]) > maxOverflow {
		return n, fmt.Errorf("buffer in a temporary file: %w", s.fileErr)
	}
	s.overflow.Write(p[n:])
	return len(p), nil
}

func (s *Backlog) writeFile(p []byte) (int, error) {
	if s.file == nil {
		file, err := os.CreateTemp("", "underlay-body-")
		if err != nil {
			return 0, err
		}
		if err := os.Remove(file.Name()); err != nil {
			return 0, errors.Join(err, file.Close())
		}
		s.file = file
	}
	return s.file.Write(p)
}

// Size returns the number of bytes.
func (s *Backlog) Size() int64 { return int64(s.memory.Len()+s.overflow.Len()) + s.fileSize }

// Reader returns a new reader of everything written so far.
func (s *Backlog) Reader() io.Reader {
	memory := bytes.NewReader(s.memory.Bytes())
	if s.Size() == memory.Size() {
		return memory
	}
	// An empty section never reads its file, which may be nil.
	return io.MultiReader(memory, io.NewSectionReader(s.file, 0, s.fileSize),
		bytes.NewReader(s.overflow.Bytes()))
}

// WriteTo implements io.WriterTo.
func (s *Backlog) WriteTo(w io.Writer) (int64, error) {
	return io.Copy(w, s.Reader())
}

// Close closes the file.
func (s *Backlog) Close() error {
	if s.file == nil {
		return nil
	}
	return s.file.Close()
}
