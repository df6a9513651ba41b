package blocks

import (
	"context"

	"github.com/underlay/underlay/internal/callopts"
)

// ForVisitor is CacheOnly for the gateway, S3 and Bitswap. The cold blocks that they read enter the
// cache too. Package coldread has the further rules for visitors.
func ForVisitor(ctx context.Context) context.Context {
	return callopts.With(ctx, func(o *callOptions) { o.cacheOnly, o.cacheCold = true, true })
}

// Identified marks a visitor with a key, a signature or a listed address. Others are anonymous.
func Identified(ctx context.Context) context.Context {
	return callopts.With(ctx, func(o *callOptions) { o.identified = true })
}

// IsVisitor reports whether ForVisitor has marked a context.
func IsVisitor(ctx context.Context) bool { return optionsOf(ctx).cacheCold }

// IsAnonymous reports whether a context belongs to a visitor that is not Identified.
func IsAnonymous(ctx context.Context) bool {
	o := optionsOf(ctx)
	return o.cacheCold && !o.identified
}

// RefusesCold reports whether WithoutCold has marked a context.
func RefusesCold(ctx context.Context) bool { return optionsOf(ctx).localOnly }
