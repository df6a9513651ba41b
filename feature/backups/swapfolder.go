package backups

import (
	"context"
	"io"
	"sync/atomic"

	"github.com/underlay/underlay/internal/folder"
)

// swappableFolder is a folder.Folder whose underlying folder can be replaced while it is in use,
// for example when the S3 access key changes.
type swappableFolder struct{ underlying atomic.Pointer[folder.Folder] }

func newSwappableFolder(f folder.Folder) *swappableFolder {
	r := new(swappableFolder)
	r.swap(f)
	return r
}

func (s *swappableFolder) swap(f folder.Folder) { s.underlying.Store(&f) }

func (s *swappableFolder) current() folder.Folder { return *s.underlying.Load() }

// List implements folder.Folder.
func (s *swappableFolder) List(ctx context.Context, dir string) (map[string]folder.File, error) {
	return s.current().List(ctx, dir)
}

// Open implements folder.Folder.
func (s *swappableFolder) Open(ctx context.Context, name string) (io.ReadCloser, error) {
	return s.current().Open(ctx, name)
}

// ReadAt implements folder.Folder.
func (s *swappableFolder) ReadAt(ctx context.Context, name string, p []byte,
	offset int64) (int, error) {
	return s.current().ReadAt(ctx, name, p, offset)
}

// Create implements folder.Folder.
func (s *swappableFolder) Create(ctx context.Context, name string,
	write func(io.Writer) error) error {
	return s.current().Create(ctx, name, write)
}

// Put implements folder.Folder.
func (s *swappableFolder) Put(ctx context.Context, name string, data []byte) error {
	return s.current().Put(ctx, name, data)
}

// Remove implements folder.Folder.
func (s *swappableFolder) Remove(ctx context.Context, name string) error {
	return s.current().Remove(ctx, name)
}
