package rest

import (
	"context"
	"mime/multipart"
	"net/url"

	"github.com/ipfs-cluster/ipfs-cluster/api"

	wire "github.com/underlay/underlay/api"
)

// Adder adds files like POST /add, for code in the same process. Any goroutine may use it.
type Adder struct{ handlers *handlers }

// NewAdder returns an adder. It only uses the option Cluster.
func NewAdder(o Options) *Adder { return &Adder{&handlers{o}} }

type namesKey struct{}

// withNames returns a context in which unnamed pins get the names of their files and folders.
func withNames(ctx context.Context) context.Context {
	return context.WithValue(ctx, namesKey{}, true)
}

// Add adds the files of a form. The options are the parameters of POST /add, but a pin without a
// name gets that of its file or folder. Add calls stored for each stored file and folder. They are
// pinned only if Add returns nil. [fault.Status] knows the status of its errors.
func (a *Adder) Add(ctx context.Context, options url.Values, form *multipart.Reader,
	stored func(api.AddedOutput)) error {
	params, holders, err := a.handlers.prepareAdd(ctx, options)
	if err != nil {
		return err
	}
	return pump(withNames(ctx), func(ctx context.Context, out chan<- wire.Added) error {
		return a.handlers.store(ctx, holders, params, form, out)
	}, func(o wire.Added, _ bool) { stored(o.AddedOutput) })
}
