package request

import (
	"context"
	"slices"

	"golang.org/x/sync/errgroup"
)

// parallel is the number of calls that Each runs at a time.
const parallel = 64

// Each calls f for all items in parallel, as in Run. A failed call does not affect the others. It
// returns the errors in the order of the items.
func Each[T any](ctx context.Context, items []T, f func(T) error) []error {
	errs := make([]error, len(items))
	var g errgroup.Group
	g.SetLimit(parallel)
	for i, item := range items {
		g.Go(func() error {
			errs[i] = Run(ctx, func() error { return f(item) })
			return nil
		})
	}
	_ = g.Wait() // errs has the errors
	return slices.DeleteFunc(errs, func(err error) bool { return err == nil })
}
