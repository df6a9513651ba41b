package rpc

import (
	"errors"
	"fmt"
	"net/http"

	"github.com/ipfs/boxo/ipld/unixfs"
	"github.com/ipfs/go-cid"
	cmds "github.com/ipfs/go-ipfs-cmds"
	corecommands "github.com/ipfs/kubo/core/commands"
	"github.com/ipfs/kubo/core/commands/cmdenv"
	"github.com/ipfs/kubo/core/commands/cmdutils"

	"github.com/underlay/underlay/consensus"
)

// refuseChroot replaces kubo's files/chroot, which opens the repository of a stopped node.
func refuseChroot(*cmds.Request, cmds.ResponseEmitter, cmds.Environment) error {
	return errors.New("files/chroot works only on the API of a peer")
}

// chroot replaces the root of the files. Unlike other changes, it works when the root is lost.
func (a *filesAPI) chroot(w http.ResponseWriter, r *http.Request, next http.Handler) {
	run := func(req *cmds.Request, res cmds.ResponseEmitter, _ cmds.Environment) error {
		root, err := newRootOf(req)
		if err != nil {
			return err
		}
		encoder, err := cmdenv.GetCidEncoder(req)
		if err != nil {
			return err
		}
		old, err := a.files.SetRoot(req.Context, root)
		for attempt := 1; attempt < maxConflicts && errors.Is(err, consensus.ErrConflict); attempt++ {
			old, err = a.files.SetRoot(req.Context, root)
		}
		if err != nil {
			return NoteFailure(r.Context(), err)
		}
		return cmds.EmitOnce(res, &corecommands.MessageOutput{Message: fmt.Sprintf(
			"MFS root changed from %[1]s to %[2]s\n"+
				"The old root %[1]s will be garbage collected unless pinned.\n",
			encoder.Encode(old), encoder.Encode(root))})
	}
	next.ServeHTTP(w, withRun(r, run))
}

// newRootOf returns the root that a request for files/chroot has confirmed.
func newRootOf(req *cmds.Request) (cid.Cid, error) {
	if confirmed, _ := req.Options["confirm"].(bool); !confirmed {
		return cid.Undef, errors.New("files/chroot replaces all files; add confirm=true to proceed")
	}
	if len(req.Arguments) == 0 {
		return unixfs.EmptyDirNode().Cid(), nil
	}
	root, err := cmdutils.CidFromArg(req.Arguments[0])
	if err != nil {
		return cid.Undef, fmt.Errorf("invalid CID %q: %w", req.Arguments[0], err)
	}
	return root, nil
}
