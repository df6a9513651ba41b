package rpc

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path"
	"slices"
	"strings"

	"github.com/ipfs/boxo/mfs"
	"github.com/ipfs/go-cid"
	cmds "github.com/ipfs/go-ipfs-cmds"
	ipld "github.com/ipfs/go-ipld-format"
	"github.com/ipfs/kubo/core"
	"github.com/libp2p/go-libp2p/core/peer"

	"github.com/underlay/underlay/consensus/authz"
	"github.com/underlay/underlay/peer/ipfs"
	"github.com/underlay/underlay/proxy/fault"
	"github.com/underlay/underlay/proxy/member"
)

// Files is the cluster's mutable file system. It serves other peers under filesPath.
type Files interface {
	http.Handler
	// Place returns the leader, which makes all changes to the files.
	Place(ctx context.Context) peer.ID
	// Sync waits until this peer has applied every acknowledged change, unless ctx is stale.
	Sync(ctx context.Context) error
	// Read returns this peer's copy of the tree, valid until release is called or ctx ends. Set all
	// if the command reads all entries of a directory. release may be called twice. See Begin
	// for paths.
	Read(ctx context.Context, all bool, paths ...string) (root *mfs.Root, release func(), err error)
	// Fetch is Prepare for a path in the files. It fails if it waits too long for a block on the way.
	Fetch(ctx context.Context, path string) error
	// Root returns the root of this peer's copy of the tree.
	Root() (cid.Cid, error)
	// EachProtected calls f for every local block that garbage collection keeps for the files.
	EachProtected(ctx context.Context, f func(cid.Cid) error) error
	// Begin starts an operation and locks the files until end is called. The returned commit then
	// waits for the acknowledgement; after consensus.ErrConflict the caller repeats the operation.
	// If paths are given, the folders above them may lack their other entries.
	Begin(ctx context.Context, paths ...string) (root *mfs.Root,
		end func() (commit func(context.Context) error), err error)
	// DAG returns the blocks for an operation. A read fails if it waits too long for one block.
	DAG() ipld.DAGService
	// SetRoot replaces the whole tree, and returns the previous root. After consensus.ErrConflict the
	// caller repeats the call.
	SetRoot(ctx context.Context, root cid.Cid) (old cid.Cid, err error)
	// Hold protects content from garbage collection until an operation has linked to it.
	Hold(ctx context.Context, root cid.Cid) (release func())
	// Prepare replicates large content before an operation links to it. It fails if too few peers
	// can hold the content.
	Prepare(ctx context.Context, root cid.Cid) error
	// Join returns a root for an upload, which adds each node in one step and then calls commit.
	Join(ctx context.Context) (root *mfs.Root, commit func(context.Context) error, err error)
}

const filesPath = "/files/"

// tenantPath is the path prefix of a command on a tenant's own files that is forwarded to the
// leader.
const tenantPath = "/tenant"

// ClientPath returns the path that the client of a forwarded command has sent.
func ClientPath(r *http.Request) string { return strings.TrimPrefix(r.URL.Path, tenantPath) }

// filesAPI runs kubo's commands for files, each on a copy of the node with the root for that
// command.
type filesAPI struct {
	files Files
	kubo  kubo
	node  *core.IpfsNode // with this peer's blocks
	all   *core.IpfsNode // with the blocks of all peers

	listings listingTurns
	listed   listingCache
}

// intercept serves commands that use the files, and passes the others to next.
func (a *filesAPI) intercept(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch usesFiles(r) {
		case filesRead:
			a.read(w, r)
		case filesChanged:
			a.change(w, r)
		case filesIfToFiles:
			a.join(w, r)
		case filesReplaced:
			a.chroot(w, r, next)
		default:
			next.ServeHTTP(w, r)
		}
	})
}

// nodeWithRoot returns a copy of the node with the given root.
func (a *filesAPI) nodeWithRoot(r *http.Request, root *mfs.Root) *core.IpfsNode {
	node := a.node
	if option(r, "with-local") || isOffline(r) {
		node = a.all
	}
	own := ipfs.CopyNode(node)
	own.FilesRoot = root
	return own
}

// routeFiles sends commands that change the files to the leader, even if the request names another
// peer. The peer that receives such a forwarded command never forwards it again.
func routeFiles(files Files, next *member.Router) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		use := usesFiles(r)
		// A CORS preflight runs no command, and has no owner.
		if r.Method == http.MethodOptions || use == filesUnused {
			next.ServeHTTP(w, r)
			return
		}
		// The check comes before the forwarding, because a leader of the previous release lacks it.
		if use != filesRead && !authz.OwnerOf(r.Context()).MayChangeFiles() {
			writeFailure(w, fault.Errorf(http.StatusForbidden,
				"this token may not change the files that all accounts share; %s", authz.FilesAdvice))
			return
		}
		named, known := next.Resolve(w, r) // an unknown peer is refused even if the leader is used
		if !known {
			return
		}
		prefix := ""
		if authz.OwnerOf(r.Context()).FilesAccount() != "" {
			r.Header.Del(member.Header) // see tenantPath
			named = ""
			prefix = tenantPath
		}
		if use == filesRead {
			next.ServeOn(named, w, r)
			return
		}
		leader := files.Place(r.Context())
		if leader == next.ID() {
			next.Local.ServeHTTP(w, r)
			return
		}
		r = r.Clone(r.Context())
		r.URL.Path = prefix + r.URL.Path
		r.URL.RawPath = ""
		next.Send(leader, w, r)
	})
}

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

// pathsOf returns all paths in the files that a command may use, or nil if it may use any.
func pathsOf(req *cmds.Request) []string {
	paths := slices.Clone(req.Arguments)
	switch commandIn(req) {
	case "files/write", "files/mkdir", "files/rm", "files/touch", "files/stat", "files/read":
	case "files/chmod":
		paths = paths[1:]
	case "files/cp":
		paths[1] = targetOf(paths[0], paths[1])
	case "files/mv": // a target that is a folder receives the source
		paths[1] = targetOf(paths[0], paths[1]+"/")
	default: // flush and chcid do not clean their paths
		return nil
	}
	if slices.ContainsFunc(paths, func(p string) bool { return !path.IsAbs(p) }) {
		return nil
	}
	return paths
}

// checkMove refuses to move a folder into itself. Kubo would copy the folder to its target, and
// then delete it together with the copy. It leaves a missing source to kubo.
func checkMove(r *http.Request, root *mfs.Root) error {
	args := r.URL.Query()["arg"]
	if commandOf(r) != "files/mv" || len(args) != 2 {
		return nil
	}
	from, to := path.Clean(args[0]), targetOf(args[0], args[1])
	if !path.IsAbs(from) || !strings.HasPrefix(to+"/", from+"/") {
		return nil
	}
	node, err := mfs.Lookup(root, from)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil || !mfs.IsDir(node) {
		return err
	}
	return fmt.Errorf("cannot move the folder %s into itself; choose a target outside it", from)
}
