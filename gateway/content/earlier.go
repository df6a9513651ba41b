package content

import (
	"context"
	"errors"
	"time"

	"github.com/ipfs/boxo/path"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/gateway/hot"
	"github.com/underlay/underlay/gateway/policy"
)

const (
	// earlierLifetime is how long the hashed files of a replaced version are still served.
	earlierLifetime = 24 * time.Hour
	// mostEarlier bounds the versions that a request searches.
	mostEarlier = 20
	// earlierTimeout bounds the search, because no peer may have the blocks of a version.
	earlierTimeout = 3 * time.Second
)

// findEarlier looks for the requested file in the recently replaced versions of the name, for pages
// that were opened before. If it finds the file, that version becomes the root of the visit. A link
// that somebody follows gets nothing, and neither does a preview.
func (v *visit) findEarlier() (place, bool) {
	if v.name.Preview || v.navigates() {
		return place{}, false
	}
	ctx, cancel := context.WithTimeout(v.ctx, earlierTimeout)
	defer cancel()
	old := *v
	old.ctx = ctx
	for _, version := range v.name.Earlier[:min(len(v.name.Earlier), mostEarlier)] {
		root, err := cid.Decode(version.Cid)
		expired := time.Since(version.Replaced) > earlierLifetime
		if err != nil || expired || v.o.Policy.Block(root).Denied {
			continue
		}
		old.target = path.FromCid(root)
		old.root = old.target.Segments()
		p, err := old.open(v.below...)
		if _, denied := errors.AsType[*policy.Denied](err); denied {
			break // an older copy must not take the place of a denied file
		}
		if err == nil && p.Kind == hot.File {
			v.target, v.root = old.target, old.root
			return p, true
		}
	}
	return place{}, false
}
