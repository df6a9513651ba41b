// Package callopts passes one struct of options through code that forwards only a context, such as
// kubo's, boxo's and net/http's. All other inputs of a call are parameters.
//
// Promise: the struct's type is its key. A change costs one allocation, and leaves the options of
// the parent context as they are.
package callopts

import "context"

type key[T any] struct{}

// carrier holds the options inline. context.WithValue would allocate them separately.
type carrier[T any] struct {
	context.Context
	options T
}

// Value implements context.Context.
func (c *carrier[T]) Value(wanted any) any {
	if _, ours := wanted.(key[T]); ours {
		return &c.options
	}
	return c.Context.Value(wanted)
}

// With returns a context with a changed copy of the options of ctx.
func With[T any](ctx context.Context, change func(*T)) context.Context {
	c := &carrier[T]{ctx, Of[T](ctx)}
	change(&c.options)
	return c
}

// Of returns the options of ctx, or the zero value.
func Of[T any](ctx context.Context) (options T) {
	if set, ok := ctx.Value(key[T]{}).(*T); ok {
		return *set
	}
	return options
}
