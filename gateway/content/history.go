package content

import (
	"context"
	"errors"
	"net/http"
	"time"

	"github.com/ipfs/boxo/path"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/gateway/hot"
	"github.com/underlay/underlay/gateway/policy"
)

const (
	// historyLifetime is how long the hashed files of a replaced version are still served.
	historyLifetime = 24 * time.Hour
	// maxHistory bounds the versions that a request searches.
	maxHistory = 20
	// historyTimeout bounds the search, because no peer may have the blocks of a version.
	historyTimeout = 3 * time.Second
)

// findInHistory looks for the requested file in the recently replaced versions of the name, for
// pages that were opened before. If it finds the file, that version becomes the request's root.
// A link that somebody follows gets nothing, and neither does a preview. It returns an error if a
// stored block cannot be read now.
func (cr *contentRequest) findInHistory() (_ resolvedPath, found bool, _ error) {
	if cr.name.Preview || cr.isNavigation() {
		return resolvedPath{}, false, nil
	}
	ctx, cancel := context.WithTimeout(cr.ctx, historyTimeout)
	defer cancel()
	old := *cr
	old.ctx = ctx
	for _, version := range cr.name.History[:min(len(cr.name.History), maxHistory)] {
		root, err := cid.Decode(version.Cid)
		expired := time.Since(version.Replaced) > historyLifetime
		if err != nil || expired || cr.o.Policy.Block(root).Denied {
			continue
		}
		old.target = path.FromCid(root)
		old.root = old.target.Segments()
		p, err := old.open(cr.subpath...)
		if _, denied := errors.AsType[*policy.Denied](err); denied {
			break // an older copy must not take the place of a denied file
		}
		if err != nil && statusOf(err) == http.StatusServiceUnavailable {
			return p, false, err
		}
		if err == nil && p.Kind == hot.File {
			cr.target, cr.root = old.target, old.root
			return p, true, nil
		}
	}
	return resolvedPath{}, false, nil
}
