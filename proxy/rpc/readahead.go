package rpc

import (
	"context"
	"net/http"

	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/path"
	"github.com/ipfs/boxo/path/resolver"
	"github.com/ipfs/go-cid"
	cmds "github.com/ipfs/go-ipfs-cmds"
	"github.com/ipfs/kubo/core"

	"github.com/underlay/underlay/internal/callopts"
	"github.com/underlay/underlay/internal/readahead"
	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/peer/ipfs/coldread"
)

// withReadAhead serves the commands that walk DAGs on copies of a node that read ahead. Commands
// that need only links get placeholders there.
func withReadAhead(k kubo, node *core.IpfsNode, others http.Handler) (http.Handler, error) {
	cold, outline := ipfs.ColdReads(node), withPlaceholders(node)
	service := readahead.New(node.Blocks, cold)
	content, err := readingAhead(k, node, service)
	if err != nil {
		return nil, err
	}
	links, err := readingAhead(k, outline, service.With(outline.Blocks, withoutLeaves{cold}))
	if err != nil {
		return nil, err
	}
	return choose(needsOnlyLinks, links, choose(walks, content, others)), nil
}

// withoutLeaves keeps the leaves that have placeholders from being hinted.
type withoutLeaves struct{ *coldread.Reads }

// IsCold implements readahead.Cold.
func (w withoutLeaves) IsCold(c cid.Cid) bool { return w.Reads.IsCold(c) && !w.IsColdLeaf(c) }

// readingAhead serves all commands on a copy of a node, which reads its DAGs from a service.
func readingAhead(k kubo, node *core.IpfsNode, service *readahead.Service) (http.Handler, error) {
	node = ipfs.CopyNode(node)
	allowed := ipfs.DenylistsOf(node).Blocks(service.Blocks)
	node.DAG = boundSessions{merkledag.NewDAGService(allowed)}
	node.UnixFSPathResolver = reportingResolver{node.UnixFSPathResolver}
	node.IPLDPathResolver = reportingResolver{node.IPLDPathResolver}
	commands, err := k.commands(node)
	if err != nil {
		return nil, err
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		commands.ServeHTTP(w, withWrapper(r, readAheadWith(service)))
	}), nil
}

// readAheadWith returns the wrapper of a command that walks DAGs.
func readAheadWith(service *readahead.Service) wrapper {
	return func(run cmds.Function) cmds.Function {
		return func(req *cmds.Request, res cmds.ResponseEmitter, env cmds.Environment) error {
			scope := scopeOf(req)
			ctx, reader := service.Start(req.Context)
			defer reader.Close()
			changed := *req
			changed.Context = callopts.With(ctx, func(o *callOptions) {
				o.observed = service.Blocks.Blockstore()
				o.onResolved = func(c cid.Cid) { reader.Add(readahead.Link{Cid: c, Scope: scope}) }
			})
			return run(&changed, res, env)
		}
	}
}

// reportingResolver reports the blocks to which the arguments of a command lead.
type reportingResolver struct{ resolver.Resolver }

// ResolveToLastNode implements resolver.Resolver.
func (r reportingResolver) ResolveToLastNode(ctx context.Context,
	p path.ImmutablePath) (cid.Cid, []string, error) {
	c, rest, err := r.Resolver.ResolveToLastNode(ctx, p)
	if report := optionsOf(ctx).onResolved; err == nil && report != nil {
		report(c)
	}
	return c, rest, err
}

// scopeOf selects the blocks that a command reads below each argument.
func scopeOf(req *cmds.Request) readahead.Scope {
	switch commandIn(req) {
	case "cat":
		return catScope(req)
	case "ls":
		if req.Options["resolve-type"] == true || req.Options["size"] == true {
			return readahead.Listing
		}
		return readahead.Shards
	case "refs":
		if depth, ok := req.Options["max-depth"].(int); ok && req.Options["recursive"] == true {
			return readahead.Depth(depth)
		}
		return nil // kubo requests all links of one block together
	}
	return readahead.All
}

func catScope(req *cmds.Request) readahead.Scope {
	offset, _ := req.Options["offset"].(int64)
	length, limited := req.Options["length"].(int64)
	switch {
	case len(req.Arguments) != 1: // the range spans all files
		return nil
	case limited:
		return readahead.Entity(offset, offset+length-1)
	}
	return readahead.Entity(offset, -1)
}
