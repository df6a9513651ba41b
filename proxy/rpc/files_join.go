package rpc

import (
	"context"
	"net/http"

	"github.com/ipfs/kubo/core"
)

// join runs an add with the option to-files. Its changes to the files are committed before the
// response ends, even if the add fails halfway.
func (a *filesAPI) join(w http.ResponseWriter, r *http.Request) {
	a.kubo.onNodeOf(func(r *http.Request) (*core.IpfsNode, error) {
		root, commit, err := a.files.Join(r.Context())
		if err != nil {
			return nil, NoteFailure(r.Context(), err)
		}
		node := a.nodeWithRoot(r, root)
		// Nothing else protects an unpinned file before it is in a committed directory.
		lock := node.Blockstore.PinLock(r.Context())
		committed := false
		once := func(ctx context.Context) error {
			defer lock.Unlock(ctx)
			if committed {
				return nil
			}
			committed = true
			return commit(ctx)
		}
		awaitLater(r.Context(), once)
		// If the command failed, the client has its error already.
		atEnd(r.Context(), func() { _ = once(r.Context()) })
		return node, nil
	}).ServeHTTP(w, r)
}
