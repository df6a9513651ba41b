package backups

import (
	"context"
	"io"
	"sync/atomic"

	"github.com/underlay/underlay/feature/moves/folder"
)

// renewable is a folder.Folder whose underlying folder can be replaced while it is in use, for
// example when the S3 access key changes.
type renewable struct{ underlying atomic.Pointer[folder.Folder] }

func newRenewable(f folder.Folder) *renewable {
	r := new(renewable)
	r.use(f)
	return r
}

func (r *renewable) use(f folder.Folder) { r.underlying.Store(&f) }

func (r *renewable) current() folder.Folder { return *r.underlying.Load() }

// List implements folder.Folder.
func (r *renewable) List(ctx context.Context, dir string) (map[string]folder.File, error) {
	return r.current().List(ctx, dir)
}

// Open implements folder.Folder.
func (r *renewable) Open(ctx context.Context, name string) (io.ReadCloser, error) {
	return r.current().Open(ctx, name)
}

// ReadAt implements folder.Folder.
func (r *renewable) ReadAt(ctx context.Context, name string, p []byte, offset int64) (int, error) {
	return r.current().ReadAt(ctx, name, p, offset)
}

// Create implements folder.Folder.
func (r *renewable) Create(ctx context.Context, name string, write func(io.Writer) error) error {
	return r.current().Create(ctx, name, write)
}

// Put implements folder.Folder.
func (r *renewable) Put(ctx context.Context, name string, data []byte) error {
	return r.current().Put(ctx, name, data)
}

// Remove implements folder.Folder.
func (r *renewable) Remove(ctx context.Context, name string) error {
	return r.current().Remove(ctx, name)
}
