package limits

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/ipfs/boxo/blockservice"
	"github.com/ipfs/boxo/files"
	boxo "github.com/ipfs/boxo/gateway"
	"github.com/ipfs/boxo/path"
	"golang.org/x/sync/semaphore"
)

// maxTrackedCIDs bounds the CIDs that all CAR streams together have seen, at 40 bytes each.
const maxTrackedCIDs = 4_000_000

// Limits for DNS lookups. A request's Host header alone can trigger one.
const (
	maxLookups    = 64
	lookupTimeout = 5 * time.Second
)

// Backend wraps next, which must read from blocks, to bound its cost. Time and memory for archives
// grow with the number of blocks, whatever the shape of the DAG. A TAR has at most depth nested
// directories. Concurrent DNS lookups are limited.
func Backend(next *boxo.BlocksBackend, blocks blockservice.BlockService,
	depth int) boxo.IPFSBackend {
	return &backend{next, blocks, depth, semaphore.NewWeighted(maxTrackedCIDs),
		semaphore.NewWeighted(maxLookups)}
}

type backend struct {
	*boxo.BlocksBackend
	blocks  blockservice.BlockService
	depth   int
	cids    *semaphore.Weighted
	lookups *semaphore.Weighted
}

// GetAll implements boxo.IPFSBackend.
func (b *backend) GetAll(ctx context.Context,
	p path.ImmutablePath) (boxo.ContentPathMetadata, files.Node, error) {
	md, node, err := b.BlocksBackend.GetAll(ctx, p)
	if err != nil {
		return md, nil, err
	}
	if dir, ok := node.(files.Directory); ok {
		node = boundedDir{dir, ctx, b.depth, maxArchivePath}
	}
	return md, node, nil
}

// GetCAR implements boxo.IPFSBackend.
func (b *backend) GetCAR(ctx context.Context, p path.ImmutablePath,
	params boxo.CarParams) (boxo.ContentPathMetadata, io.ReadCloser, error) {
	_, err := b.ResolvePath(ctx, p)
	if err != nil || params.Scope != boxo.DagScopeAll {
		return b.BlocksBackend.GetCAR(ctx, p, params)
	}
	params.Scope = boxo.DagScopeBlock
	md, head, err := b.BlocksBackend.GetCAR(ctx, p, params)
	if err != nil {
		return md, nil, err
	}
	return md, newCAR(ctx, b, head, md.LastSegment.RootCid(), params.Duplicates.Bool()), nil
}

// GetDNSLinkRecord implements boxo.IPFSBackend.
func (b *backend) GetDNSLinkRecord(ctx context.Context, host string) (path.Path, error) {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	if err := b.lookups.Acquire(ctx, 1); err != nil {
		return nil, fmt.Errorf("look for a DNSLink of %s: %w", host, err)
	}
	defer b.lookups.Release(1)
	return b.BlocksBackend.GetDNSLinkRecord(ctx, host)
}
