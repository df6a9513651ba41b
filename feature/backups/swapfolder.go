package backups

import (
	"context"
	"io"
	"sync/atomic"

	"github.com/underlay/underlay/feature/moves/folder"
)

// swappableFolder is a folder.Folder whose underlying folder can be replaced while it is in use,
// for example when the S3 access key changes.
type swappableFolder struct{ underlying atomic.Pointer[folder.Folder] }

func newSwappableFolder(f folder.Folder) *swappableFolder {
	r := new(swappableFolder)
	r.swap(f)
	return r
}

func (r *swappableFolder) swap(f folder.Folder) { r.underlying.Store(&f) }

func (r *swappableFolder) current() folder.Folder { return *r.underlying.Load() }

// List implements folder.Folder.
func (r *swappableFolder) List(ctx context.Context, dir string) (map[string]folder.File, error) {
	return r.current().List(ctx, dir)
}

// Open implements folder.Folder.
func (r *swappableFolder) Open(ctx context.Context, name string) (io.ReadCloser, error) {
	return r.current().Open(ctx, name)
}

// ReadAt implements folder.Folder.
func (r *swappableFolder) ReadAt(ctx context.Context, name string, p []byte,
	offset int64) (int, error) {
	return r.current().ReadAt(ctx, name, p, offset)
}

// Create implements folder.Folder.
func (r *swappableFolder) Create(ctx context.Context, name string,
	write func(io.Writer) error) error {
	return r.current().Create(ctx, name, write)
}

// Put implements folder.Folder.
func (r *swappableFolder) Put(ctx context.Context, name string, data []byte) error {
	return r.current().Put(ctx, name, data)
}

// Remove implements folder.Folder.
func (r *swappableFolder) Remove(ctx context.Context, name string) error {
	return r.current().Remove(ctx, name)
}
