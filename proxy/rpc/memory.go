package rpc

import (
	"context"
	"fmt"
	"net/http"

	"github.com/ipfs/boxo/files"
	cmds "github.com/ipfs/go-ipfs-cmds"
	"github.com/ipfs/kubo/commands"
	kuboconfig "github.com/ipfs/kubo/config"
	"github.com/ipfs/kubo/core"
	"github.com/ipfs/kubo/core/commands/cmdutils"

	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/proxy/upload"
)

// This file bounds the memory that kubo's commands take for an upload.

const (
	// maxReadAhead is how much an add reads while it stores earlier blocks.
	maxReadAhead = 2 << 20
	// importBatch is the default of Import.BatchMaxSize. Kubo's is 100 MiB.
	importBatch = 8 << 20
	// maxInput and maxBigInput bound the input for one block, without and with allow-big-block. They
	// exceed the limits of blocks, because JSON is longer than the block that is made from it.
	maxInput    = 16 << 20
	maxBigInput = 128 << 20
)

// UploadCost returns the memory to reserve for a request with a long body.
func UploadCost(r *http.Request) int64 {
	if option(r, cmdutils.AllowBigBlockOptionName) {
		return maxBigInput
	}
	return upload.UsualCost
}

// paceAdd returns the function that an add calls after it has read n bytes. It keeps the add at
// most maxReadAhead ahead of the store. Kubo's adder would queue 16 MiB of leaves, each twice.
func paceAdd(ctx context.Context) func(n int) {
	request, ok := acksOf(ctx)
	if !ok {
		return nil
	}
	ahead := 0 // bytes read since the store was last idle
	return func(n int) {
		idle := request.storing.TryLock()
		if !idle && ahead >= maxReadAhead {
			request.storing.Lock()
			idle = true
		}
		if idle {
			ahead = 0
			request.storing.Unlock()
		}
		ahead += n
	}
}

// onNodeCopy returns an environment with a copy of env's node, which change adapts.
func onNodeCopy(env cmds.Environment, change func(*core.IpfsNode) error) cmds.Environment {
	original, ok := env.(*commands.Context)
	if !ok {
		return env
	}
	return &commands.Context{ConfigRoot: original.ConfigRoot, ReqLog: original.ReqLog,
		Plugins: original.Plugins, ConstructNode: func() (*core.IpfsNode, error) {
			node, err := original.GetNode()
			if err != nil {
				return nil, err
			}
			node = ipfs.CopyNode(node)
			return node, change(node)
		}}
}

// withSmallBatches runs dag/import with importBatch, unless the settings have another size.
func withSmallBatches(run cmds.Function) cmds.Function {
	return func(req *cmds.Request, res cmds.ResponseEmitter, env cmds.Environment) error {
		return run(req, res, onNodeCopy(env, func(node *core.IpfsNode) error {
			shared, err := node.Repo.Config()
			if err != nil {
				return err
			}
			conf := *shared
			size := conf.Import.BatchMaxSize.WithDefault(importBatch)
			conf.Import.BatchMaxSize = *kuboconfig.NewOptionalInteger(size)
			node.Repo = fixedRepo{node.Repo, &conf}
			return nil
		}))
	}
}

// withBoundedInputs runs a command that makes one block of each file. Kubo reads a file of any size
// into memory before it checks the size of the block.
func withBoundedInputs(run cmds.Function) cmds.Function {
	return func(req *cmds.Request, res cmds.ResponseEmitter, env cmds.Environment) error {
		limit := maxInput
		if big, _ := req.Options[cmdutils.AllowBigBlockOptionName].(bool); big {
			limit = maxBigInput
		}
		if req.Files != nil {
			req.Files = upload.MapFiles(req.Files, func(f files.File) files.File {
				return &boundedFile{File: f, limit: limit}
			}).(files.Directory)
		}
		return run(req, res, env)
	}
}

type boundedFile struct {
	files.File
	limit, read int
}

// Read implements io.Reader.
func (f *boundedFile) Read(p []byte) (int, error) {
	n, err := f.File.Read(p)
	f.read += n
	if f.read > f.limit {
		return 0, fmt.Errorf("the input for one block is over %d MiB; a block may have 2 MiB, or "+
			"32 MiB with --allow-big-block; use add for larger files", f.limit>>20)
	}
	return n, err
}
