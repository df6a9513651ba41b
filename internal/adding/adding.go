// Package adding marks the context of a request that adds content. If the caller has already pinned
// that content, the pin keeps its options.
package adding

import "context"

type (
	key       struct{}
	calledKey struct{}
)

// With returns the context of a request that adds content.
func With(ctx context.Context) context.Context { return context.WithValue(ctx, key{}, true) }

// Of reports whether the request of ctx adds content.
func Of(ctx context.Context) bool { return ctx.Value(key{}) != nil }

// WithName returns a context in which unnamed pins get the given name.
func WithName(ctx context.Context, name string) context.Context {
	return context.WithValue(ctx, calledKey{}, name)
}

// Name returns the name set by WithName, or "".
func Name(ctx context.Context) string {
	name, _ := ctx.Value(calledKey{}).(string)
	return name
}
