package backups

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"

	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/internal/folder"
	"github.com/underlay/underlay/peer/link"
)

// maxPiece is the maximum number of bytes that one request reads from another member's folder.
const maxPiece = 512 << 10

// A member's reply with a piece of a file begins with one of these bytes.
const (
	pieceFound byte = iota
	pieceMissing
	pieceArchived
)

var errReadOnly = errors.New("the folder of another member is read-only")

// remoteFolder is a read-only folder that only other members can open, such as a directory on one
// host.
type remoteFolder struct {
	b       *Backups
	where   location
	members []peer.ID
}

// fileRequest names a folder to list, or a piece of a file to read.
type fileRequest struct {
	Where  location `json:"where"`
	Name   string   `json:"name"`
	Offset int64    `json:"offset,omitempty"`
	Length int      `json:"length,omitempty"`
}

// fileListing has the sizes of files by their names. The size of an archived file is negative.
type fileListing map[string]int64

// callAny calls one member after the other, until one replies.
func callAny[A any](ctx context.Context, r remoteFolder, q *link.Method[*fileRequest, A],
	in fileRequest) (out A, err error) {
	in.Where = r.where
	for _, id := range r.members {
		if out, err = q.Call(ctx, id, &in); err == nil {
			break
		}
	}
	return out, err
}

// List implements folder.Folder.
func (r remoteFolder) List(ctx context.Context, dir string) (map[string]folder.File, error) {
	sizes, err := callAny(ctx, r, r.b.listRPC, fileRequest{Name: dir})
	files := make(map[string]folder.File, len(sizes))
	for name, size := range sizes {
		files[name] = folder.File{Size: max(size, -size), Archived: size < 0}
	}
	return files, err
}

// ReadAt implements folder.Folder.
func (r remoteFolder) ReadAt(ctx context.Context, name string, p []byte,
	offset int64) (n int, _ error) {
	for n < len(p) {
		length := min(len(p)-n, maxPiece)
		piece, err := callAny(ctx, r, r.b.readRPC,
			fileRequest{Name: name, Offset: offset + int64(n), Length: length})
		switch {
		case err != nil:
			return n, err
		case len(piece) > 0 && piece[0] == pieceArchived:
			return n, folder.ErrArchived
		case len(piece) == 0 || piece[0] != pieceFound:
			return n, fs.ErrNotExist
		}
		n += copy(p[n:], piece[1:])
		if len(piece)-1 < length {
			return n, io.EOF
		}
	}
	return n, nil
}

// readerAt is a function with the method ReadAt.
type readerAt func(p []byte, offset int64) (int, error)

// ReadAt implements io.ReaderAt.
func (r readerAt) ReadAt(p []byte, offset int64) (int, error) { return r(p, offset) }

// Open implements folder.Folder.
func (r remoteFolder) Open(ctx context.Context, name string) (io.ReadCloser, error) {
	at := func(p []byte, offset int64) (int, error) { return r.ReadAt(ctx, name, p, offset) }
	in := bufio.NewReaderSize(io.NewSectionReader(readerAt(at), 0, math.MaxInt64), maxPiece)
	if _, err := in.Peek(1); err != nil && err != io.EOF {
		return nil, err
	}
	return io.NopCloser(in), nil
}

// Create implements folder.Folder.
func (remoteFolder) Create(context.Context, string, func(io.Writer) error) error {
	return errReadOnly
}

// Put implements folder.Folder.
func (remoteFolder) Put(context.Context, string, []byte) error { return errReadOnly }

// Remove implements folder.Folder.
func (remoteFolder) Remove(context.Context, string) error { return errReadOnly }

func (r *fileRequest) check() error {
	if !fs.ValidPath(r.Name) || r.Offset < 0 || r.Length < 0 || r.Length > maxPiece {
		return fmt.Errorf("invalid request for %q", r.Name)
	}
	return nil
}

func (b *Backups) serveList(ctx context.Context, r *fileRequest) (fileListing, error) {
	f, _, err := b.open(ctx, r.Where, nil)
	if err := errors.Join(err, r.check()); err != nil {
		return nil, err
	}
	files, err := f.List(ctx, r.Name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	sizes := make(fileListing, len(files))
	for name, f := range files {
		sizes[name] = f.Size
		if f.Archived {
			sizes[name] = -f.Size
		}
	}
	return sizes, err
}

func (b *Backups) serveRead(ctx context.Context, r *fileRequest) ([]byte, error) {
	f, _, err := b.open(ctx, r.Where, nil)
	if err := errors.Join(err, r.check()); err != nil {
		return nil, err
	}
	piece := make([]byte, 1+r.Length)
	n, err := f.ReadAt(ctx, r.Name, piece[1:], r.Offset)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return []byte{pieceMissing}, nil
	case errors.Is(err, folder.ErrArchived):
		return []byte{pieceArchived}, nil
	case err != nil && err != io.EOF:
		return nil, err
	}
	return piece[:1+n], nil
}
