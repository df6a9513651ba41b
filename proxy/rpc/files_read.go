package rpc

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"sync"

	cmds "github.com/ipfs/go-ipfs-cmds"
	"github.com/ipfs/kubo/core"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/peer/ipfs/packs"
	"github.com/underlay/underlay/proxy/member"
)

// read runs a command on a view of the tree. The view fetches nothing after the command's timeout.
func (a *filesAPI) read(w http.ResponseWriter, r *http.Request) {
	r = withWrapper(r, func(run cmds.Function) cmds.Function {
		return func(req *cmds.Request, res cmds.ResponseEmitter, _ cmds.Environment) error {
			err := a.runOnView(r, req, res, run)
			if over := req.Context.Err(); over != nil && errors.Is(err, context.Canceled) {
				return over // the view knows only that it was closed
			}
			return err
		}
	})
	a.kubo.handler.ServeHTTP(w, a.kubo.sameOrigin(r))
}

func (a *filesAPI) runOnView(r *http.Request, req *cmds.Request, res cmds.ResponseEmitter,
	run cmds.Function) error {
	ctx, lists := req.Context, commandIn(req) == "files/ls"
	if member.NamedPeer(r) == "" { // a named peer reports its own state
		if err := a.files.Sync(ctx); err != nil {
			return NoteFailure(ctx, err)
		}
	}
	endTurn := func() {}
	if lists {
		var err error
		endTurn, err = a.listings.take(ctx, listing{authz.OwnerOf(ctx).FilesAccount(),
			strings.Join(req.Arguments, ""), req.Options["long"] == true})
		if err != nil {
			return err
		}
		defer endTurn()
	}
	root, release, err := a.files.Read(ctx, lists, pathsOf(req)...)
	if err != nil {
		return NoteFailure(ctx, err)
	}
	defer release()
	if lists { // a list is complete before it is sent, so a slow client delays nobody
		res = beforeEmit{res, func() { release(); endTurn() }}
		run = a.listed.wrap(root, run)
	}
	err = run(req, res, a.kubo.context(func() (*core.IpfsNode, error) {
		node := a.nodeWithRoot(r, root)
		if commandIn(req) == "files/stat" && option(r, "with-local") {
			node = forLocality(node, isOffline(r))
		}
		return node, nil
	}))
	if errors.Is(err, packs.ErrCannotRead) { // a view reads with a context of its own
		return NoteFailure(ctx, err)
	}
	return err
}

// beforeEmit calls a function before each value of a response.
type beforeEmit struct {
	cmds.ResponseEmitter
	call func()
}

// Emit implements cmds.ResponseEmitter.
func (e beforeEmit) Emit(value any) error {
	e.call()
	return e.ResponseEmitter.Emit(value)
}

// listing identifies the requests of files/ls that need the same blocks.
type listing struct {
	account, path string
	long          bool
}

// listingTurns makes equal listings run one after the other. The later ones then find the directory
// in the view of the first, instead of each loading a copy. The zero value is ready.
type listingTurns struct {
	mu      sync.Mutex
	running map[listing]chan struct{} // closed at the end of the turn
}

// take waits for the turn of a listing. end may be called twice.
func (t *listingTurns) take(ctx context.Context, l listing) (end func(), _ error) {
	for {
		ended, mine := t.try(l)
		if mine {
			return sync.OnceFunc(func() {
				t.mu.Lock()
				defer t.mu.Unlock()
				delete(t.running, l)
				close(ended)
			}), nil
		}
		select {
		case <-ended:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// try begins a turn unless one runs, and returns the channel of the running turn.
func (t *listingTurns) try(l listing) (ended chan struct{}, mine bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if other, taken := t.running[l]; taken {
		return other, false
	}
	if t.running == nil {
		t.running = make(map[listing]chan struct{})
	}
	t.running[l] = make(chan struct{})
	return t.running[l], true
}
