package prehash

import (
	"os"

	"github.com/ipfs/boxo/files"

	"github.com/underlay/underlay/internal/blockhash"
	"github.com/underlay/underlay/internal/request"
	"github.com/underlay/underlay/proxy/upload"
)

// chunk is a reused buffer for a part of a file.
type chunk struct {
	leaf   []byte // the buffer: Upload.head, the space for the content, and Upload.tail
	unread []byte // of the content
	whole  bool   // the content fills its space
	hashed bool   // digest is that of leaf
	digest blockhash.Digest
}

func (u *Upload) newChunk() *chunk {
	leaf := make([]byte, len(u.head)+u.chunkBytes+len(u.tail))
	copy(leaf, u.head)
	copy(leaf[len(u.head)+u.chunkBytes:], u.tail)
	return &chunk{leaf: leaf}
}

// file is read ahead from its second chunk on.
type file struct {
	files.File
	upload *Upload
	direct int // the unread part of Upload.direct

	// The chunks circulate from free to the goroutine of receive, to filled, to taken, to
	// Upload.latest, and back to free. The channels are nil until that goroutine starts.
	free, filled chan *chunk
	taken        []*chunk
	stopped      chan struct{}
	err          error // follows the last chunk; valid once filled is closed
}

// Read implements io.Reader.
func (f *file) Read(p []byte) (int, error) {
	n, err := f.read(p)
	if after := f.upload.o.AfterRead; after != nil {
		after(n)
	}
	return n, err
}

func (f *file) read(p []byte) (int, error) {
	u := f.upload
	if f.direct > 0 {
		n, err := f.File.Read(p[:min(len(p), f.direct)])
		f.direct -= n
		return n, err
	}
	if f.filled == nil {
		f.start()
	}
	if u.reading != f {
		return 0, f.err
	}
	if (u.latest == nil || len(u.latest.unread) == 0) && !f.advance() {
		f.stop()
		return 0, f.err
	}
	n := copy(p, u.latest.unread)
	u.latest.unread = u.latest.unread[n:]
	return n, nil
}

func (f *file) start() {
	u := f.upload
	u.Close()
	u.reading = f
	f.free, f.filled = make(chan *chunk, u.depth), make(chan *chunk, u.depth)
	f.stopped = make(chan struct{})
	go func() {
		defer close(f.filled)
		f.err = request.Run(u.ctx, f.receive)
	}()
}

// receive fills chunks until the file ends, fails or is closed.
func (f *file) receive() (err error) {
	u := f.upload
	for used := 0; err == nil; used++ {
		var c *chunk
		if used < u.depth {
			if used == len(u.spare) {
				u.spare = append(u.spare, u.newChunk())
			}
			c = u.spare[used]
		} else {
			select {
			case c = <-f.free:
			case <-f.stopped:
				return os.ErrClosed
			}
		}
		content := c.leaf[len(u.head):][:u.chunkBytes]
		var n int
		n, err = upload.Fill(f.File, content)
		c.unread, c.whole, c.hashed = content[:n], n == len(content), false
		if n > 0 {
			f.filled <- c
		}
	}
	return err
}

// advance makes the next chunk the latest. It reports whether there is one.
func (f *file) advance() bool {
	if used := f.upload.setLatest(nil); used != nil {
		f.free <- used
	}
	if len(f.taken) == 0 {
		c, ok := <-f.filled
		if !ok {
			return false
		}
		f.taken = append(f.taken, c)
		if f.upload.predicts && blockhash.UsesLanes() {
			for range len(f.filled) { // a slow client leaves time to hash its chunks one by one
				f.taken = append(f.taken, <-f.filled)
			}
			hash(f.taken)
		}
	}
	f.upload.setLatest(f.taken[0])
	f.taken = f.taken[1:]
	return true
}

func (u *Upload) setLatest(c *chunk) (previous *chunk) {
	u.mu.Lock()
	defer u.mu.Unlock()
	previous, u.latest = u.latest, c
	return previous
}

// hash hashes the leaves of whole chunks together. Only the last chunk may be incomplete.
func hash(chunks []*chunk) {
	var leaves [][]byte
	for _, c := range chunks {
		if c.whole {
			leaves = append(leaves, c.leaf)
		}
	}
	for i, digest := range blockhash.Sums(leaves) {
		chunks[i].digest, chunks[i].hashed = digest, true
	}
}

// stop ends the goroutine of the file that is being read ahead, and waits for it.
func (f *file) stop() {
	close(f.stopped)
	dropped := len(f.taken) > 0
	for range f.filled {
		dropped = true
	}
	if c := f.upload.setLatest(nil); dropped || c != nil && len(c.unread) > 0 {
		f.err = os.ErrClosed // io.EOF would hide the loss
	}
	f.upload.reading = nil
}

// Close implements io.Closer.
func (f *file) Close() error {
	if f.upload.reading == f {
		f.stop()
	}
	return f.File.Close()
}

// AbsPath implements files.FileInfo, for an add without a copy.
func (f *file) AbsPath() string {
	if info, ok := f.File.(files.FileInfo); ok {
		return info.AbsPath()
	}
	return ""
}

// Stat implements files.FileInfo.
func (f *file) Stat() os.FileInfo {
	if info, ok := f.File.(files.FileInfo); ok {
		return info.Stat()
	}
	return nil
}
