package rpc

import (
	"context"
	"errors"
	"reflect"

	"github.com/ipfs/boxo/path"
	cmds "github.com/ipfs/go-ipfs-cmds"
	"github.com/ipfs/kubo/commands"
	kuboconfig "github.com/ipfs/kubo/config"
	"github.com/ipfs/kubo/core"
	"github.com/ipfs/kubo/core/commands/cmdenv"
	coreiface "github.com/ipfs/kubo/core/coreiface"
	"github.com/ipfs/kubo/core/coreiface/options"

	"github.com/underlay/underlay/peer/ipfs/importconf"
)

// withImportSettings makes add and object/patch follow the settings of package importconf. It
// also gives kubo's adder an addDAG.
func withImportSettings(run cmds.Function) cmds.Function {
	return func(req *cmds.Request, res cmds.ResponseEmitter, env cmds.Environment) error {
		node, err := cmdenv.GetNode(env)
		if err != nil {
			return err
		}
		conf, err := node.Repo.Config()
		if err != nil {
			return err
		}
		api, err := cmdenv.GetApi(env, req)
		if err != nil {
			return err
		}
		env = onNodeCopy(env, func(node *core.IpfsNode) error {
			node.Repo = fixedRepo{node.Repo, conf} // one command never mixes two versions
			return nil
		})
		offline := req.Options["offline"] == true || req.Options["local"] == true
		own := importing{node, conf, importconf.Of(conf), offline}
		if err := setAPI(env, importingAPI{api, own}); err != nil {
			return err
		}
		return run(req, res, env)
	}
}

// setAPI replaces the API of an environment that belongs to one request. Kubo's commands accept
// only a commands.Context, which keeps its API in an unexported field.
func setAPI(env cmds.Environment, api coreiface.CoreAPI) error {
	if own, ok := env.(*commands.Context); ok {
		field := reflect.ValueOf(own).Elem().FieldByName("api")
		if field.IsValid() && field.Type() == reflect.TypeOf(&api).Elem() {
			*(*coreiface.CoreAPI)(field.Addr().UnsafePointer()) = api
			return nil
		}
	}
	return errors.New("apply the settings Import.*: this version of kubo is not supported")
}

// importing is the node of one command, with its configuration.
type importing struct {
	node     *core.IpfsNode
	conf     *kuboconfig.Config
	settings importconf.Settings // of conf
	offline  bool
}

// importingAPI is kubo's API, except that the DAGs that it builds follow the settings.
type importingAPI struct {
	coreiface.CoreAPI
	importing
}

// WithOptions implements coreiface.CoreAPI.
func (a importingAPI) WithOptions(opts ...options.ApiOption) (_ coreiface.CoreAPI, err error) {
	a.CoreAPI, err = a.CoreAPI.WithOptions(opts...)
	return a, err
}

// Unixfs implements coreiface.CoreAPI.
func (a importingAPI) Unixfs() coreiface.UnixfsAPI {
	return importingUnixfs{a.CoreAPI.Unixfs(), a.importing}
}

// Object implements coreiface.CoreAPI.
func (a importingAPI) Object() coreiface.ObjectAPI {
	return importingObjects{a.CoreAPI.Object(), a}
}

type importingObjects struct {
	coreiface.ObjectAPI
	api importingAPI
}

// AddLink implements coreiface.ObjectAPI.
func (o importingObjects) AddLink(ctx context.Context, base path.Path, name string, child path.Path,
	opts ...options.ObjectAddLinkOption) (path.ImmutablePath, error) {
	root, err := o.ObjectAPI.AddLink(ctx, base, name, child, opts...)
	if err != nil {
		return root, err
	}
	return o.reorder(ctx, root, name)
}

// RmLink implements coreiface.ObjectAPI.
func (o importingObjects) RmLink(ctx context.Context, base path.Path, name string,
	opts ...options.ObjectRmLinkOption) (path.ImmutablePath, error) {
	root, err := o.ObjectAPI.RmLink(ctx, base, name, opts...)
	if err != nil {
		return root, err
	}
	return o.reorder(ctx, root, name)
}

func (o importingObjects) reorder(ctx context.Context, root path.ImmutablePath,
	link string) (path.ImmutablePath, error) {
	c, err := o.api.settings.ReorderParents(ctx, o.api.Dag(), root.RootCid(), link)
	if err != nil {
		return root, err
	}
	return path.FromCid(c), nil
}
