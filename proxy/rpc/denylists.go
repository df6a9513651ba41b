package rpc

import (
	"net/http"

	"github.com/ipfs/boxo/path"
	cmds "github.com/ipfs/go-ipfs-cmds"
	"github.com/ipfs/kubo/core"
	"github.com/ipfs/kubo/core/commands/cmdenv"

	"github.com/underlay/underlay/peer/ipfs"
)

// withDenylists passes kubo's denylists to denyOffline, if there are any.
func withDenylists(lists *ipfs.Denylists, next http.Handler) http.Handler {
	if lists == nil {
		return next
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		next.ServeHTTP(w, withOptions(r, func(o *callOptions) { o.denylists = lists }))
	})
}

// denyOffline applies kubo's denylists to an offline command, for which kubo makes a name system
// and a block service without them. It returns the environment for the command.
func denyOffline(lists *ipfs.Denylists, req *cmds.Request,
	env cmds.Environment) (cmds.Environment, error) {
	if lists == nil || req.Options["offline"] != true && req.Options["local"] != true &&
		req.Options["local-only"] != true {
		return env, nil
	}
	paths, err := pathsToResolve(req, env)
	if err != nil {
		return nil, err
	}
	for _, text := range paths {
		// The command reports an invalid path, and its resolver checks one without a name.
		if p, err := path.NewPathFromURI(text); err == nil && p.Mutable() {
			if err := lists.CheckPath(p); err != nil {
				return nil, err
			}
		}
	}
	if commandIn(req) != "dag/export" {
		return env, nil
	}
	return onNodeCopy(env, func(node *core.IpfsNode) error {
		node.Blockstore = lists.Store(node.Blockstore)
		return nil
	}), nil
}

// pathsToResolve returns the arguments that a command may resolve with the name system.
func pathsToResolve(req *cmds.Request, env cmds.Environment) ([]string, error) {
	switch commandIn(req) {
	case "block/get", "block/rm", "block/stat", "cat", "dag/export", "dag/get", "dag/resolve",
		"dag/stat", "get", "ls", "object/diff", "object/patch/add-link", "object/patch/rm-link",
		"pin/add", "pin/ls", "pin/remote/add", "pin/rm", "pin/update", "refs", "resolve":
		err := req.ParseBodyArgs()
		return req.Arguments, err
	case "files/cp", "files/stat":
		return req.Arguments[:1], nil
	case "name/publish":
		if req.Options["resolve"] == true {
			return req.Arguments, nil
		}
	case "name/resolve":
		if len(req.Arguments) > 0 { // a path or a bare name
			return []string{req.Arguments[0], "/ipns/" + req.Arguments[0]}, nil
		}
		node, err := cmdenv.GetNode(env)
		if err != nil {
			return nil, err
		}
		return []string{"/ipns/" + node.Identity.String()}, nil
	}
	return nil, nil
}
