package rpc

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"

	cmds "github.com/ipfs/go-ipfs-cmds"
	"github.com/ipfs/kubo/core"
	pool "github.com/libp2p/go-buffer-pool"

	"github.com/underlay/underlay/consensus"
	"github.com/underlay/underlay/proxy/upload"
)

// maxConflicts limits the attempts of a change that conflicts with changes by other peers.
// Conflicts occur only while the leader changes.
const maxConflicts = 10

// change runs an operation on the files and responds when its change is acknowledged. After a
// conflict it runs the operation again on the new tree.
func (a *filesAPI) change(w http.ResponseWriter, r *http.Request) {
	body := &replayBody{Reader: r.Body}
	defer body.copy.Close()
	for attempt := 1; ; attempt++ {
		response, err := a.attempt(r, body)
		switch {
		case err == nil:
			response.Replay(w)
			return
		case attempt == maxConflicts || !errors.Is(err, consensus.ErrConflict) ||
			r.Context().Err() != nil:
			response.fail(w, NoteFailure(r.Context(), err))
			return
		}
	}
}

// attempt runs the operation once and waits until its change is acknowledged.
func (a *filesAPI) attempt(r *http.Request, body *replayBody) (*recording, error) {
	var end func() func(context.Context) error
	var refused error
	commit := func(context.Context) error { return nil } // for a command that fails before Begin
	// Files/cp changes its arguments before the operation begins, so they are read only then.
	var parsed *cmds.Request
	replay := withParsed(a.withFetchedSource(a.withSafeWrite(withFlush(r), body)), &parsed)
	if r.Body != http.NoBody { // kubo treats that value as no input
		replay.Body = io.NopCloser(body)
	}
	command := a.kubo.onNodeOf(func(r *http.Request) (*core.IpfsNode, error) {
		if err := body.rewind(); err != nil {
			return nil, fmt.Errorf("read the request: %w", err)
		}
		root, finish, err := a.files.Begin(r.Context(), pathsOf(parsed)...)
		refused = err
		if err != nil {
			return nil, NoteFailure(r.Context(), err)
		}
		end = finish
		if err := checkMove(r, root); err != nil {
			return nil, err
		}
		return a.nodeWithRoot(r, root), nil
	})
	response := func() *recording {
		defer func() {
			if end != nil {
				commit = end()
			}
		}()
		return record(command, replay)
	}()
	if errors.Is(refused, consensus.ErrConflict) {
		return response, refused
	}
	return response, commit(r.Context())
}

// withParsed stores kubo's form of a request in parsed, before the command and its wrapper run.
func withParsed(r *http.Request, parsed **cmds.Request) *http.Request {
	wrap := optionsOf(r.Context()).wrap
	return withWrapper(r, func(run cmds.Function) cmds.Function {
		if wrap != nil {
			run = wrap(run)
		}
		return func(req *cmds.Request, res cmds.ResponseEmitter, env cmds.Environment) error {
			*parsed = req
			return run(req, res, env)
		}
	})
}

// copyPiece is the size of the writes that keep a large body in a temporary file.
const copyPiece = 256 << 10

// replayBody is a request body that can be read again.
type replayBody struct {
	io.Reader
	copy   upload.Backlog
	copied bool
	err    error // of the copy
}

// rewind goes back to the beginning of the body. The first call receives all of it.
func (b *replayBody) rewind() error {
	if !b.copied {
		b.copied = true
		piece := pool.Get(copyPiece)
		defer pool.Put(piece)
		_, b.err = io.CopyBuffer(&b.copy, b.Reader, piece)
	}
	b.Reader = b.copy.Reader()
	return b.err
}

// withFlush returns a copy of the request with flush=true in place of flush=false. Every change is
// committed anyway, and kubo would refuse more than 256 unflushed ones in a row.
func withFlush(r *http.Request) *http.Request {
	query := r.URL.Query()
	for _, name := range []string{"flush", "f"} {
		flush, err := strconv.ParseBool(query.Get(name))
		if err == nil && !flush && traitsOf(commandOf(r)).flush {
			query[name][0] = "true"
			return withQuery(r, query)
		}
	}
	return r.Clone(r.Context())
}
