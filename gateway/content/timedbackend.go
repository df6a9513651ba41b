package content

import (
	"context"
	"io"
	"time"

	"github.com/ipfs/boxo/files"
	boxo "github.com/ipfs/boxo/gateway"
	"github.com/ipfs/boxo/path"
	"github.com/ipfs/go-cid"
)

// timedBackend counts the calls that boxo's handler makes for content.
type timedBackend struct {
	boxo.IPFSBackend
	meter *meter
}

// Get implements boxo.IPFSBackend.
func (b timedBackend) Get(ctx context.Context, p path.ImmutablePath,
	ranges ...boxo.ByteRange) (boxo.ContentPathMetadata, *boxo.GetResponse, error) {
	began := time.Now()
	md, found, err := b.IPFSBackend.Get(ctx, p, ranges...)
	b.meter.observeCall("Get", began, err)
	return md, found, err
}

// Head implements boxo.IPFSBackend.
func (b timedBackend) Head(ctx context.Context,
	p path.ImmutablePath) (boxo.ContentPathMetadata, *boxo.HeadResponse, error) {
	began := time.Now()
	md, found, err := b.IPFSBackend.Head(ctx, p)
	b.meter.observeCall("Head", began, err)
	return md, found, err
}

// GetAll implements boxo.IPFSBackend.
func (b timedBackend) GetAll(ctx context.Context,
	p path.ImmutablePath) (boxo.ContentPathMetadata, files.Node, error) {
	began := time.Now()
	md, found, err := b.IPFSBackend.GetAll(ctx, p)
	b.meter.observeCall("GetAll", began, err)
	return md, found, err
}

// GetBlock implements boxo.IPFSBackend.
func (b timedBackend) GetBlock(ctx context.Context,
	p path.ImmutablePath) (boxo.ContentPathMetadata, files.File, error) {
	began := time.Now()
	md, found, err := b.IPFSBackend.GetBlock(ctx, p)
	b.meter.observeCall("GetBlock", began, err)
	return md, found, err
}

// GetCAR implements boxo.IPFSBackend.
func (b timedBackend) GetCAR(ctx context.Context, p path.ImmutablePath,
	params boxo.CarParams) (boxo.ContentPathMetadata, io.ReadCloser, error) {
	began := time.Now()
	md, found, err := b.IPFSBackend.GetCAR(ctx, p, params)
	b.meter.observeCall("GetCAR", began, err)
	return md, found, err
}

// GetIPNSRecord implements boxo.IPFSBackend.
func (b timedBackend) GetIPNSRecord(ctx context.Context, name cid.Cid) ([]byte, error) {
	began := time.Now()
	record, err := b.IPFSBackend.GetIPNSRecord(ctx, name)
	b.meter.observeCall("GetIPNSRecord", began, err)
	return record, err
}
