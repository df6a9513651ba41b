package rpc

import (
	"context"
	"fmt"
	"net/http"
	gopath "path"
	"strings"

	"github.com/ipfs/boxo/path"
	cmds "github.com/ipfs/go-ipfs-cmds"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/ipfs/kubo/core/coreapi"
	"github.com/ipfs/kubo/core/coreiface/options"
)

// withFetchedSource makes files/cp resolve and fetch its source before the operation begins, so
// that no other change waits for that. Kubo's command then finds the blocks on this peer.
func (a *filesAPI) withFetchedSource(r *http.Request) *http.Request {
	if commandOf(r) != "files/cp" {
		return r
	}
	return withWrapper(r, func(run cmds.Function) cmds.Function {
		return func(req *cmds.Request, res cmds.ResponseEmitter, env cmds.Environment) error {
			target := req.Arguments[1]
			if !gopath.IsAbs(target) { // kubo refuses it before it looks for the source
				return run(req, res, env)
			}
			source, outside := contentPath(req.Arguments[0])
			if !outside {
				if err := a.files.Fetch(req.Context, req.Arguments[0]); err != nil {
					return sourceFailure(req.Arguments[0], NoteFailure(req.Context, err))
				}
				return a.copyWithDamage(run, nil)(req, res, env)
			}
			found, err := a.fetchSource(req.Context, source, isOffline(r))
			if err != nil {
				return sourceFailure(source.String(), err)
			}
			req.Arguments = []string{path.FromCid(found.Cid()).String(), targetOf(source.String(), target)}
			return a.copyWithDamage(run, found)(req, res, env)
		}
	})
}

// sourceFailure has kubo's text, because clients match it.
func sourceFailure(source string, err error) error {
	return fmt.Errorf("cp: cannot get node from path %s: %w", source, err)
}

// contentPath reads the source of a copy as kubo does. outside is false for a path in the files.
func contentPath(source string) (p path.Path, outside bool) {
	if p, err := path.NewPathFromURI(source); err == nil {
		source = p.String()
	} else if !gopath.IsAbs(source) {
		return nil, false
	}
	p, err := path.NewPath(gopath.Clean(source))
	return p, err == nil
}

// targetOf returns the path that a move or a copy creates. In a folder, the source keeps its name.
func targetOf(source, target string) string {
	if strings.HasSuffix(target, "/") || gopath.Clean(target) == "/" {
		return gopath.Join(target, gopath.Base(gopath.Clean(source)))
	}
	return gopath.Clean(target)
}

// fetchSource stores the block at a path, and protects the content until the request ends. The
// context keeps an offline request from searching for blocks.
func (a *filesAPI) fetchSource(ctx context.Context, p path.Path, offline bool) (ipld.Node, error) {
	immutable, err := path.NewImmutablePath(p)
	if err != nil {
		if immutable, err = a.resolveName(ctx, p, offline); err != nil {
			return nil, err
		}
	}
	api, err := coreapi.NewCoreAPI(a.node)
	if err != nil {
		return nil, err
	}
	atEnd(ctx, a.files.Hold(ctx, immutable.RootCid()))
	node, err := api.ResolveNode(ctx, immutable)
	if err != nil {
		return nil, err
	}
	if err := a.files.Prepare(ctx, node.Cid()); err != nil {
		return nil, NoteFailure(ctx, err)
	}
	return node, nil
}

// resolveName resolves a path below /ipns.
func (a *filesAPI) resolveName(ctx context.Context, p path.Path,
	offline bool) (resolved path.ImmutablePath, err error) {
	api, err := coreapi.NewCoreAPI(a.node, options.Api.Offline(offline))
	if err == nil {
		resolved, _, err = api.ResolvePath(ctx, p)
	}
	return resolved, err
}
