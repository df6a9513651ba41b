// Package console finds the size and the kind of pinned content, such as a file, a folder or a
// website. It reads only the root block, on this peer or on another member.
//
// Start reading at [contentIndex.Describe].
package console

import (
	"context"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"
	"github.com/ipfs-cluster/ipfs-cluster/api"

	"github.com/underlay/underlay/peer/link"
)

const (
	// contentsTimeout is how long Describe waits for other members.
	contentsTimeout = time.Second
	// maxCachedContents is the size of the cache. Its entries stay valid, because a CID never changes
	// its content.
	maxCachedContents = 100_000
	// maxCids is the maximum number of CIDs in a request.
	maxCids = 10_000
)

// ContentInfo describes the content of a CID.
type ContentInfo struct {
	Bytes uint64 `json:"bytes"`
	Kind  string `json:"kind"` // "file", "folder", "website" or "data"; empty: unknown
}

// describer describes content whose root block is on this peer. known is false if the block is
// absent.
type describer func(ctx context.Context, c api.Cid) (bytes uint64, kind string, known bool)

// contentIndex describes content, and caches the descriptions. It is safe for concurrent use.
type contentIndex struct {
	describe describer
	question *link.Question[[]api.Cid, map[api.Cid]ContentInfo]
	cache    *lru.Cache[api.Cid, ContentInfo]
}

// newContentIndex returns an index with an empty cache. It also serves the requests of other
// members.
func newContentIndex(describe describer, peers link.Members) *contentIndex {
	s := &contentIndex{describe: describe}
	s.cache, _ = lru.New[api.Cid, ContentInfo](maxCachedContents) // fails only if the size is 0
	s.question = link.NewQuestion(peers, "/node/contents", contentsTimeout, s.answer)
	return s
}

func (s *contentIndex) answer(ctx context.Context,
	cids []api.Cid) (map[api.Cid]ContentInfo, error) {
	found, _ := s.local(ctx, cids)
	return found, nil
}

// Describe describes the content of the CIDs, and omits unknown ones. It waits at most a second for
// other members.
func (s *contentIndex) Describe(ctx context.Context, cids []api.Cid) map[api.Cid]ContentInfo {
	found, missing := s.local(ctx, cids)
	missing = missing[:min(len(missing), maxCids)]
	if len(missing) == 0 {
		return found
	}
	answers, _ := s.question.Others(ctx, missing) // on an error the content stays unknown
	for _, a := range answers {
		for _, c := range missing {
			if about, ok := a.Value[c]; ok {
				found[c] = about
				s.cache.Add(c, about)
			}
		}
	}
	return found
}

// local returns the descriptions that this peer has, and the CIDs without one.
func (s *contentIndex) local(ctx context.Context,
	cids []api.Cid) (found map[api.Cid]ContentInfo, missing []api.Cid) {
	found = make(map[api.Cid]ContentInfo, len(cids))
	for _, c := range cids {
		about, ok := s.cache.Get(c)
		if !ok {
			about.Bytes, about.Kind, ok = s.describe(ctx, c)
			if ok {
				s.cache.Add(c, about)
			}
		}
		if ok {
			found[c] = about
		} else {
			missing = append(missing, c)
		}
	}
	return found, missing
}
