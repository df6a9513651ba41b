package rpc

import (
	"cmp"
	"context"

	cmds "github.com/ipfs/go-ipfs-cmds"
)

// withDraining runs the add command with a drainingEmitter.
func withDraining(run cmds.Function) cmds.Function {
	return func(req *cmds.Request, res cmds.ResponseEmitter, env cmds.Environment) error {
		out := &drainingEmitter{ResponseEmitter: res}
		req.Context, out.cancel = context.WithCancel(req.Context)
		err := run(req, out, env)
		return cmp.Or(out.err, err)
	}
}

// drainingEmitter cancels an add whose output fails, and discards the remaining output. Kubo would
// return at once, and leave its adder blocked on that output forever, with the pin lock.
type drainingEmitter struct {
	cmds.ResponseEmitter
	cancel context.CancelFunc
	err    error
}

// Emit implements cmds.ResponseEmitter.
func (e *drainingEmitter) Emit(value any) error {
	if e.err == nil {
		e.err = e.ResponseEmitter.Emit(value)
	}
	if e.err != nil {
		e.cancel()
	}
	return nil
}
