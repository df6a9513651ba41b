package blocks

import (
	"context"

	"github.com/underlay/underlay/internal/callopts"
	"github.com/underlay/underlay/peer/ipfs/packs"
)

// callerKind says on whose behalf a context reads and stores blocks. Contexts are marked in layers,
// and the kind that comes later in this table wins. A backup that calls a reader's code thus stays
// a background job.
//
//	kind              marked by      its blocks  on a full store  cold blocks that it reads
//	writer            nothing        kept        see spacePolicy  not cached
//	replicator        AsCopies       kept        see spacePolicy  not cached
//	reader            ForReader      kept        dropped          cached
//	bulkReader        ForBulkReader  kept        dropped          not cached
//	backgroundJob     CacheOnly      cached      dropped          not cached
//	anonymousVisitor  ForVisitor     cached      dropped          cached, and limited by coldread
//	knownVisitor      Identified     cached      dropped          cached
type callerKind uint8

const (
	writer callerKind = iota
	replicator
	reader
	bulkReader
	backgroundJob
	anonymousVisitor
	knownVisitor
)

func withCaller(ctx context.Context, kind callerKind) context.Context {
	return callopts.With(ctx, func(o *callOptions) { o.caller = max(o.caller, kind) })
}

// onlyReads reports whether the caller can continue without storing the blocks that it fetches.
func (k callerKind) onlyReads() bool { return k >= reader }

func (k callerKind) isVisitor() bool { return k >= anonymousVisitor }

// cachesCold reports whether the cold blocks that the caller reads enter the cache.
func (k callerKind) cachesCold() bool { return k == reader || k.isVisitor() }

func classOf(ctx context.Context) packs.Class {
	if IsCacheOnly(ctx) {
		return packs.Cached
	}
	return packs.Kept
}

// AsCopies marks the writes of a holder that fetches a pin. No reader waits for these blocks, so
// they take little of the page cache.
func AsCopies(ctx context.Context) context.Context { return withCaller(ctx, replicator) }

// ForReader marks a request that only reads. Its blocks are kept as usual, but if the store is full
// they are dropped, and the request continues.
func ForReader(ctx context.Context) context.Context { return withCaller(ctx, reader) }

// ForBulkReader is ForReader for content that is read once, such as an export. Its cold blocks
// would only push others out of the cache.
func ForBulkReader(ctx context.Context) context.Context { return withCaller(ctx, bulkReader) }

// CacheOnly marks work that must not keep any block, such as a backup, a check, or a read for
// another member. Its reads do not count as a use, and blocks that it stores are only cached.
func CacheOnly(ctx context.Context) context.Context { return withCaller(ctx, backgroundJob) }

// ForVisitor is CacheOnly for the gateway, S3 and Bitswap. The cold blocks that they read enter the
// cache too. Package coldread has the further rules for visitors.
func ForVisitor(ctx context.Context) context.Context { return withCaller(ctx, anonymousVisitor) }

// Identified is ForVisitor for a visitor with a key, a signature or a listed address.
func Identified(ctx context.Context) context.Context { return withCaller(ctx, knownVisitor) }

// IsCacheOnly reports whether a context belongs to a background job or a visitor.
func IsCacheOnly(ctx context.Context) bool { return optionsOf(ctx).caller >= backgroundJob }

// CachesCold reports whether the cold blocks that are read with a context enter the cache.
func CachesCold(ctx context.Context) bool { return optionsOf(ctx).caller.cachesCold() }

// IsVisitor reports whether a context belongs to a visitor.
func IsVisitor(ctx context.Context) bool { return optionsOf(ctx).caller.isVisitor() }

// IsAnonymous reports whether a context belongs to a visitor that is not Identified.
func IsAnonymous(ctx context.Context) bool { return optionsOf(ctx).caller == anonymousVisitor }

// spacePolicy says how a writer or a replicator acts on a full store. The later one wins here too.
type spacePolicy uint8

const (
	awaitSpace   spacePolicy = iota // waits for uploads of cold packs, and then for a collection
	awaitUploads                    // waits only for the uploads
	failAtOnce
	overshoot // exceeds the limits a little, and then fails at once
)

func withSpacePolicy(ctx context.Context, policy spacePolicy) context.Context {
	return callopts.With(ctx, func(o *callOptions) { o.whenFull = max(o.whenFull, policy) })
}

// WithoutWaiting marks writes that fail on a full store, instead of waiting for a collection.
func WithoutWaiting(ctx context.Context) context.Context {
	return withSpacePolicy(ctx, awaitUploads)
}

// AsOffered marks the writes of blocks that are fetched later if they do not fit now. Unlike others
// with WithoutWaiting, they do not even wait for the upload of a cold pack.
func AsOffered(ctx context.Context) context.Context { return withSpacePolicy(ctx, failAtOnce) }

// WithOvershoot marks small writes that are needed to remove content. They may exceed the limits a
// little, and do not wait for space.
func WithOvershoot(ctx context.Context) context.Context { return withSpacePolicy(ctx, overshoot) }

// coldSource says where a read looks for a cold block.
type coldSource uint8

const (
	cacheOrPlace coldSource = iota
	cacheAlone
	placeAlone
)

// WithoutCold marks reads that fail at once with packs.ErrCold if they need the cold place.
func WithoutCold(ctx context.Context) context.Context {
	return callopts.With(ctx, func(o *callOptions) { o.coldFrom = cacheAlone })
}

// FromPlace marks reads that ignore the cached copy of a cold block, which would hide its damage.
func FromPlace(ctx context.Context) context.Context {
	return callopts.With(ctx, func(o *callOptions) { o.coldFrom = placeAlone })
}

// RefusesCold reports whether WithoutCold has marked a context.
func RefusesCold(ctx context.Context) bool { return optionsOf(ctx).coldFrom == cacheAlone }
