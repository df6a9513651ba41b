package rpc

import (
	"context"
	"errors"
	"io"
	"math"
	"sync"

	"github.com/ipfs/boxo/files"
	"github.com/ipfs/boxo/ipld/merkledag"
	unixfile "github.com/ipfs/boxo/ipld/unixfs/file"
	"github.com/ipfs/boxo/path"
	"github.com/ipfs/go-cid"
	cmds "github.com/ipfs/go-ipfs-cmds"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/ipfs/kubo/core/commands/cmdenv"
	coreiface "github.com/ipfs/kubo/core/coreiface"
	"github.com/ipfs/kubo/core/coreiface/options"

	"github.com/underlay/underlay/internal/ordered"
)

// blocksOf returns kubo's API for a command, and the blocks that the command would get from it.
func blocksOf(req *cmds.Request, env cmds.Environment) (coreiface.CoreAPI, commandBlocks, error) {
	api, err := cmdenv.GetApi(env, req)
	if err != nil {
		return nil, commandBlocks{}, err
	}
	node, err := cmdenv.GetNode(env)
	if err != nil {
		return nil, commandBlocks{}, err
	}
	store := optionsOf(req.Context).observed
	if store == nil || req.Options["offline"] == true || req.Options["local"] == true {
		store = node.Blockstore
	}
	return api, commandBlocks{req.Context, store, merkledag.NewSession(req.Context, api.Dag())}, nil
}

// withFileStreams makes cat or get read each file with a fileStream. The environment must belong to
// this request alone.
func withFileStreams(run cmds.Function) cmds.Function {
	return func(req *cmds.Request, res cmds.ResponseEmitter, env cmds.Environment) error {
		api, blocks, err := blocksOf(req, env)
		if err != nil {
			return err
		}
		opener := &fileOpener{blocks: blocks, lookups: lookupLog{NodeGetter: blocks.nodes}}
		var limited bool
		if opener.limit, limited = req.Options["length"].(int64); !limited {
			opener.limit = math.MaxInt64
		}
		if err := setAPI(env, streamingAPI{api, opener}); err != nil {
			return err
		}
		return run(req, sendDirectly(req, res), env)
	}
}

// streamingAPI is kubo's API, except for the files that it opens.
type streamingAPI struct {
	coreiface.CoreAPI
	opener *fileOpener
}

// WithOptions implements coreiface.CoreAPI. The API has the options of its request already.
func (a streamingAPI) WithOptions(...options.ApiOption) (coreiface.CoreAPI, error) { return a, nil }

// Unixfs implements coreiface.CoreAPI.
func (a streamingAPI) Unixfs() coreiface.UnixfsAPI { return streamingUnixfs{a.CoreAPI.Unixfs(), a} }

type streamingUnixfs struct {
	coreiface.UnixfsAPI
	api streamingAPI
}

// Get implements coreiface.UnixfsAPI.
func (u streamingUnixfs) Get(ctx context.Context, p path.Path) (files.Node, error) {
	opener := u.api.opener
	resolved, _, err := u.api.ResolvePath(ctx, p)
	if err != nil {
		return nil, err
	}
	root, err := opener.blocks.nodes.Get(ctx, resolved.RootCid())
	if err != nil {
		return nil, err
	}
	opened, err := unixfile.NewUnixfsFile(ctx, merkledag.NewReadOnlyDagService(&opener.lookups), root)
	if err != nil {
		return nil, err
	}
	return opener.wrap(opened, root), nil
}

// fileOpener replaces the readers of the files that boxo opens for one command.
type fileOpener struct {
	blocks  commandBlocks
	lookups lookupLog // boxo's access to blocks
	limit   int64     // the command reads no more bytes of a file
}

// wrap returns the replacement for a file or directory. root is nil if it is unknown.
func (o *fileOpener) wrap(opened files.Node, root ipld.Node) files.Node {
	switch opened := opened.(type) {
	case files.Directory:
		return streamedDirectory{opened, o}
	case files.File:
		size, _ := opened.Size() // the command gets the same error
		if regular := regularRoot(root, size); regular != nil {
			return &streamedFile{File: opened, opener: o, root: regular}
		}
	}
	return opened
}

// lookupLog finds the root of a directory's entry, which boxo's iterator reads but does not reveal.
// The iterator's goroutine reads shards at the same time.
type lookupLog struct {
	ipld.NodeGetter

	mu    sync.Mutex
	last  ipld.Node
	count int
}

// Get implements ipld.NodeGetter.
func (l *lookupLog) Get(ctx context.Context, c cid.Cid) (ipld.Node, error) {
	node, err := l.NodeGetter.Get(ctx, c)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.last = node
	l.count++
	return node, err
}

// takeOnly returns the node that was read since the last call, or nil unless there is exactly one.
func (l *lookupLog) takeOnly() (node ipld.Node) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.count == 1 {
		node = l.last
	}
	l.last, l.count = nil, 0
	return node
}

type streamedDirectory struct {
	files.Directory
	opener *fileOpener
}

// Entries implements files.Directory.
func (d streamedDirectory) Entries() files.DirIterator {
	return &streamedEntries{DirIterator: d.Directory.Entries(), opener: d.opener}
}

type streamedEntries struct {
	files.DirIterator
	opener *fileOpener
	node   files.Node
}

// Next implements files.DirIterator.
func (e *streamedEntries) Next() bool {
	if !e.DirIterator.Next() {
		return false
	}
	e.node = e.opener.wrap(e.DirIterator.Node(), e.opener.lookups.takeOnly())
	return true
}

// Node implements files.DirIterator.
func (e *streamedEntries) Node() files.Node { return e.node }

// streamedFile is boxo's file with a fileStream. It supports one seek, before the first read.
type streamedFile struct {
	files.File
	opener *fileOpener
	root   *ordered.Node
	stream *fileStream // nil before the first seek or read
}

// openAt returns the file's stream, which begins at offset if it is new.
func (f *streamedFile) openAt(offset int64) *fileStream {
	if f.stream == nil {
		f.stream = f.opener.blocks.openFile(f.root, offset, f.opener.limit, func() (io.Reader, error) {
			_, err := f.File.(io.Seeker).Seek(offset, io.SeekStart)
			return f.File, err
		})
	}
	return f.stream
}

// Seek implements io.Seeker.
func (f *streamedFile) Seek(offset int64, whence int) (int64, error) {
	if f.stream != nil || whence != io.SeekStart || offset < 0 {
		return 0, errors.ErrUnsupported
	}
	return offset, f.openAt(offset).seek(offset)
}

// Read implements io.Reader.
func (f *streamedFile) Read(p []byte) (int, error) { return f.openAt(0).Read(p) }

// WriteTo implements io.WriterTo.
func (f *streamedFile) WriteTo(w io.Writer) (int64, error) { return f.openAt(0).WriteTo(w) }
