package upload

import (
	"bufio"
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
	// fileRead is the size of reads from the file. A form parser would read 4 KiB at a time.
	fileRead = 64 << 10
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
func (b *Backlog) Write(p []byte) (int, error) {
	if b.Size()+int64(len(p)) <= cmp.Or(b.memoryLimit, backlogMemory) {
		return b.memory.Write(p)
	}
	var n int
	if b.fileErr == nil {
		n, b.fileErr = b.writeFile(p)
		b.fileSize += int64(n)
	}
	if b.overflow.Len()+len(p[n:]) > maxOverflow {
		return n, fmt.Errorf("buffer in a temporary file: %w", b.fileErr)
	}
	b.overflow.Write(p[n:])
	return len(p), nil
}

func (b *Backlog) writeFile(p []byte) (int, error) {
	if b.file == nil {
		file, err := os.CreateTemp("", "underlay-body-")
		if err != nil {
			return 0, err
		}
		if err := os.Remove(file.Name()); err != nil {
			return 0, errors.Join(err, file.Close())
		}
		b.file = file
	}
	return b.file.Write(p)
}

// Size returns the number of bytes.
func (b *Backlog) Size() int64 { return int64(b.memory.Len()+b.overflow.Len()) + b.fileSize }

// Reader returns a new reader of everything written so far.
func (b *Backlog) Reader() io.Reader {
	memory := bytes.NewReader(b.memory.Bytes())
	if b.Size() == memory.Size() {
		return memory
	}
	// An empty section never reads its file, which may be nil.
	file := bufio.NewReaderSize(io.NewSectionReader(b.file, 0, b.fileSize), fileRead)
	return io.MultiReader(memory, file, bytes.NewReader(b.overflow.Bytes()))
}

// WriteTo implements io.WriterTo.
func (b *Backlog) WriteTo(w io.Writer) (int64, error) {
	return io.Copy(w, b.Reader())
}

// Close closes the file.
func (b *Backlog) Close() error {
	if b.file == nil {
		return nil
	}
	return b.file.Close()
}
