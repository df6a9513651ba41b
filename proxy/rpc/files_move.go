package rpc

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path"
	"strings"

	"github.com/ipfs/boxo/mfs"
)

// checkMove refuses to move a folder into itself. Kubo would copy the folder to its target, and
// then delete it together with the copy. It leaves a missing source to kubo.
func checkMove(r *http.Request, root *mfs.Root) error {
	args := r.URL.Query()["arg"]
	if commandOf(r) != "files/mv" || len(args) != 2 {
		return nil
	}
	from, to := path.Clean(args[0]), path.Clean(args[1])
	if strings.HasSuffix(args[1], "/") || to == "/" { // the source keeps its name
		to = path.Join(to, path.Base(from))
	}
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
