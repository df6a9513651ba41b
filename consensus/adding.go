package consensus

import "context"

// This file marks the context of a request that adds content. If the caller has already pinned that
// content, the pin keeps its options.

type addKey struct{}

// WithAdd returns the context of a request that adds content.
func WithAdd(ctx context.Context) context.Context { return context.WithValue(ctx, addKey{}, true) }

// IsAdd reports whether the request of ctx adds content.
func IsAdd(ctx context.Context) bool { return ctx.Value(addKey{}) != nil }
