package rpc

import (
	"context"
	"strings"
	"sync"
	"time"

	cmds "github.com/ipfs/go-ipfs-cmds"

	"github.com/underlay/underlay/internal/syncs"
)

// keepAliveInterval is below the time after which clients end a silent response: five minutes in
// Node.js, and one in most balancers.
const keepAliveInterval = 30 * time.Second

// keepAlive adds a space to the JSON of an endless command at each interval. Every decoder skips
// it, whereas some that read lines refuse an empty line. Other encodings have no such byte.
func keepAlive(run cmds.Function) cmds.Function {
	return func(req *cmds.Request, res cmds.ResponseEmitter, env cmds.Environment) error {
		if cmds.GetEncoding(req, cmds.JSON) != cmds.JSON {
			return run(req, res, env)
		}
		ctx, cancel := context.WithCancel(req.Context)
		var sending sync.WaitGroup
		defer sending.Wait()
		defer cancel()
		sending.Go(func() {
			for syncs.Tick(ctx, keepAliveInterval) {
				// As the first value, a reader would make the response plain text. The command notices a
				// client that has gone.
				_ = res.Emit(nil)
				_ = res.Emit(strings.NewReader(" "))
			}
		})
		return run(req, res, env)
	}
}
