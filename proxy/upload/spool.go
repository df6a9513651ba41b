package upload

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"fmt"
	"io"
	"os"
	"sync/atomic"

	"github.com/underlay/underlay/internal/disk"
)

// Clients of S3 give up after a minute in which they can send nothing, but on a slow line the
// running uploads take longer than that. A waiting upload is therefore received into a spool.

const (
	// maxSpooled is the length of the longest body that is received whole. Of a longer one, only
	// probeLength bytes are received, which show whether its client is fast.
	maxSpooled = 64 << 20
	// minSpoolSpace is the least disk space for all spools. It is otherwise the size of the budget.
	minSpoolSpace = 512 << 20
	// spareDisk is the space that the spools leave free on their volume.
	spareDisk = 1 << 30
	// maxSpools bounds their memory: each has about 100 KiB of buffers.
	maxSpools  = 256
	spoolPiece = 16 << 10
)

// spoolSpace bounds the number and the size of all spools.
type spoolSpace struct {
	size         int64
	count, bytes atomic.Int64
}

// spool holds the beginning of a body. It encrypts that with a key that is only in memory, because
// the content of private buckets must not reach the disk in the clear.
type spool struct {
	space   *spoolSpace
	size    int64 // reserved
	content Backlog
}

// reserve returns a spool for a body of a length, or for its beginning, or nil.
func (s *spoolSpace) reserve(length int64) *spool {
	if s.count.Add(1) > maxSpools {
		s.count.Add(-1)
		return nil
	}
	size := length
	if size > maxSpooled {
		size = probeLength
	}
	if total := s.bytes.Add(size); size > probeLength && !s.fits(total) {
		s.bytes.Add(probeLength - size)
		size = probeLength
	}
	return &spool{space: s, size: size, content: Backlog{memoryLimit: spoolPiece}}
}

func (s *spoolSpace) fits(total int64) bool {
	volume, err := disk.Measure(os.TempDir())
	return err == nil && total <= min(s.size, volume.Free-spareDisk)
}

// fill calls read until the spool is full, its file fails, or the body ends. It returns a reader of
// the received bytes, and whether the body has ended.
func (s *spool) fill(read func([]byte) (int, error)) (_ io.Reader, ended bool, _ error) {
	key, counter := make([]byte, aes.BlockSize), make([]byte, aes.BlockSize)
	_, _ = rand.Read(key) // never fails
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, false, err
	}
	encrypt, piece := cipher.NewCTR(block, counter), make([]byte, spoolPiece)
	for !ended && s.content.Size() < s.size && s.content.fileErr == nil {
		n, err := read(piece)
		ended = err == io.EOF
		if err != nil && !ended {
			return nil, false, err
		}
		encrypt.XORKeyStream(piece[:n], piece[:n])
		if _, err := s.content.Write(piece[:n]); err != nil {
			return nil, false, err
		}
	}
	return cipher.StreamReader{S: cipher.NewCTR(block, counter), R: s.content.Reader()}, ended, nil
}

func (s *spool) close() {
	_ = s.content.Close() // the content is no longer needed
	s.space.bytes.Add(-s.size)
	s.space.count.Add(-1)
}

// receiveAhead spools the body of an upload that has no memory yet. It skips a body of unknown
// length, whose client may wait for output before it sends more.
func (s *Share) receiveAhead() error {
	if s.probing {
		return nil
	}
	s.spool = s.budget.spools.reserve(s.request.Length)
	if s.spool == nil {
		return nil
	}
	ahead, ended, err := s.spool.fill(s.receive)
	if err != nil {
		return fmt.Errorf("%w, and could not receive this one meanwhile: %w", errNoMemory, err)
	}
	s.ahead, s.arrived = ahead, ended || s.received >= s.request.Length
	return nil
}
