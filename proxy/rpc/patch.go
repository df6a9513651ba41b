package rpc

import (
	"context"
	"io"
	"net/http"
	"sync"

	"github.com/ipfs/boxo/blockstore"
	"github.com/ipfs/go-cid"
	cmds "github.com/ipfs/go-ipfs-cmds"
	corecommands "github.com/ipfs/kubo/core/commands"

	"github.com/underlay/underlay/internal/callopts"
	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/peer/ipfs/exchange"
)

// patchCommands lets this package implement some commands. Kubo still checks and parses their
// requests, and encodes their output. The command tree is global, so this runs once per process.
var patchCommands = sync.OnceFunc(func() {
	patch := func(parent *cmds.Command, name string, run cmds.Function) {
		changed := *parent.Subcommands[name]
		changed.Run = run
		parent.Subcommands[name] = &changed
	}
	patch(corecommands.Root, "add", withDraining(withImportSettings(corecommands.AddCmd.Run)))
	object := corecommands.Root.Subcommands["object"].Subcommands["patch"]
	patch(object, "add-link", withImportSettings(object.Subcommands["add-link"].Run))
	patch(object, "rm-link", withImportSettings(object.Subcommands["rm-link"].Run))
	block, dag := corecommands.BlockCmd, corecommands.Root.Subcommands["dag"]
	patch(block, "put", withBoundedInputs(block.Subcommands["put"].Run))
	patch(dag, "put", withBoundedInputs(dag.Subcommands["put"].Run))
	patch(dag, "import", withSmallBatches(dag.Subcommands["import"].Run))
	patch(corecommands.Root, "cat", failIfDamaged(withFileStreams(corecommands.CatCmd.Run)))
	patch(corecommands.Root, "get", failIfDamaged(withFileStreams(corecommands.GetCmd.Run)))
	patch(dag, "export", withPlainWalk(dag.Subcommands["export"].Run))
	files := corecommands.FilesCmd
	patch(files, "read", readFile(files.Subcommands["read"].Run))
	patch(files, "flush", flushWithDamage(files.Subcommands["flush"].Run))
	acceptEncodedJSON(files.Subcommands["ls"])
	patch(corecommands.KeyCmd, "import", importKey)
	swarm, p2p := corecommands.SwarmCmd, corecommands.P2PCmd
	peering := swarm.Subcommands["peering"]
	patch(swarm, "disconnect", guardConnections(swarm.Subcommands["disconnect"].Run))
	patch(peering, "rm", guardPeering(peering.Subcommands["rm"].Run))
	patch(p2p, "listen", keepAlive(guardProtocols(p2p.Subcommands["listen"].Run)))
	patch(p2p, "forward", keepAlive(p2p.Subcommands["forward"].Run))
	patch(corecommands.PubsubCmd, "sub", keepAlive(corecommands.PubsubSubCmd.Run))
	patch(files, "chroot", refuseChroot)
	files.Subcommands["chroot"].NoRemote = false
	useRequestEnvironment(corecommands.Root, make(map[*cmds.Command]bool))
})

// useRequestEnvironment makes a command and its subcommands use the environment and the wrapper of
// their callOptions. Kubo's handler has one environment, and is costly to build for each request.
func useRequestEnvironment(command *cmds.Command, done map[*cmds.Command]bool) {
	if done[command] { // some commands have two names
		return
	}
	done[command] = true
	if original := command.Run; original != nil {
		command.Run = func(req *cmds.Request, res cmds.ResponseEmitter, env cmds.Environment) error {
			o := optionsOf(req.Context)
			if o.env != nil {
				env = o.env
			}
			env, err := denyOffline(o.denylists, req, env)
			if err != nil {
				return err
			}
			if o.wrap != nil {
				return o.wrap(original)(req, res, env)
			}
			return original(req, res, env)
		}
	}
	for _, sub := range command.Subcommands {
		useRequestEnvironment(sub, done)
	}
}

// callOptions are the inputs of one RPC call that must cross kubo's handler and commands. Each
// field may be nil.
type callOptions struct {
	env   cmds.Environment // supplies the node of the command
	wrap  wrapper
	acks  *acks
	links *sync.Map // see withLinkCache

	denylists  *ipfs.Denylists       // see denyOffline
	output     http.ResponseWriter   // see sendDirectly
	observed   blockstore.Blockstore // reports its reads to package readahead
	onResolved func(cid.Cid)         // see reportingResolver
	forPaths   exchange.Downloader   // replaces the network for paths; see withoutSearch
}

func optionsOf(ctx context.Context) callOptions { return callopts.Of[callOptions](ctx) }

func withOptions(r *http.Request, change func(*callOptions)) *http.Request {
	return r.WithContext(callopts.With(r.Context(), change))
}

// wrapper returns the implementation of a command, given its original one.
type wrapper func(original cmds.Function) cmds.Function

// withWrapper makes wrap supply the implementation of a request's command.
func withWrapper(r *http.Request, wrap wrapper) *http.Request {
	return withOptions(r, func(o *callOptions) { o.wrap = wrap })
}

// withRun makes run implement the command of a request.
func withRun(r *http.Request, run cmds.Function) *http.Request {
	return withWrapper(r, func(cmds.Function) cmds.Function { return run })
}

// Logs is the source of the command log/tail.
type Logs interface {
	// Follow returns new log records of at least the given level, as lines of JSON, until the reader
	// is closed. The empty level means all; an unknown one is an error.
	Follow(least string) (io.ReadCloser, error)
}

// withLogs makes the command log/tail read logs. With kubo's version, a client that stops reading
// blocks all logging.
func withLogs(logs Logs, next http.Handler) http.Handler {
	if logs == nil {
		return next
	}
	tail := func(req *cmds.Request, res cmds.ResponseEmitter, _ cmds.Environment) error {
		least, _ := req.Options["log-level"].(string)
		lines, err := logs.Follow(least)
		if err != nil {
			return err
		}
		defer lines.Close()
		defer context.AfterFunc(req.Context, func() { _ = lines.Close() })()
		return res.Emit(lines)
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		next.ServeHTTP(w, withRun(r, tail))
	})
}
