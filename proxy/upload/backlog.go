package upload

import (
	"bytes"
	"fmt"
	"io"
	"os"
)

// backlogMemory is the part that is kept in memory. The rest goes to a file.
const backlogMemory = 256 << 10

// Backlog is a buffer for bodies of any length. It uses memory first, and then an unnamed
// temporary file.
type Backlog struct {
	memory bytes.Buffer
	file   *os.File
	size   int64
}

// Write implements io.Writer.
func (s *Backlog) Write(p []byte) (int, error) {
	if s.file == nil && s.memory.Len()+len(p) > backlogMemory {
		file, err := os.CreateTemp("", "underlay-body-")
		if err != nil {
			return 0, fmt.Errorf("buffer in a temporary file: %w", err)
		}
		s.file = file
		if err := os.Remove(file.Name()); err != nil {
			return 0, fmt.Errorf("buffer in a temporary file: %w", err)
		}
	}
	var n int
	var err error
	if s.file != nil {
		n, err = s.file.Write(p)
	} else {
		n, err = s.memory.Write(p)
	}
	s.size += int64(n)
	return n, err
}

// Size returns the number of bytes.
func (s *Backlog) Size() int64 { return s.size }

// Reader returns a new reader of everything written so far.
func (s *Backlog) Reader() io.Reader {
	memory := bytes.NewReader(s.memory.Bytes())
	if s.file == nil {
		return memory
	}
	return io.MultiReader(memory, io.NewSectionReader(s.file, 0, s.size-memory.Size()))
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
