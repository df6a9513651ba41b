package console

import (
	"context"
	"sync"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"
	clusterapi "github.com/ipfs-cluster/ipfs-cluster/api"
	"github.com/ipfs/boxo/ipld/merkledag"
	"github.com/ipfs/boxo/ipld/unixfs"
	blocks "github.com/ipfs/go-block-format"
	"github.com/ipfs/go-cid"

	"github.com/underlay/underlay/peer/link"
)

const (
	// contentsTimeout is how long Describe waits for other members.
	contentsTimeout = time.Second
	// maxCachedContents is the capacity of the cache of content descriptions. Its entries stay valid,
	// because the content of a CID never changes.
	maxCachedContents = 100_000
	// maxCids is the maximum number of CIDs that one request asks another member to describe.
	maxCids = 10_000
)

// ContentInfo describes the content of a CID.
type ContentInfo struct {
	Bytes uint64 `json:"bytes"`
	Kind  string `json:"kind"` // "file", "folder", "website" or "data"; empty: unknown
}

// describer describes content whose root block is on this peer. known is false if the block is
// absent.
type describer func(ctx context.Context, c clusterapi.Cid) (bytes uint64, kind string, known bool)

// contentIndex finds the size and the kind of content, such as a file, a folder or a website, and
// caches them. It reads only the root block, on this peer or on another member. It is safe for
// concurrent use.
type contentIndex struct {
	describe describer
	peers    link.Members
	method   *link.Method[[]clusterapi.Cid, map[clusterapi.Cid]ContentInfo]
	cache    *lru.Cache[clusterapi.Cid, ContentInfo]
}

// newContentIndex returns an index with an empty cache. The index also serves other members'
// requests for descriptions.
func newContentIndex(describe describer, peers link.Members) *contentIndex {
	x := &contentIndex{describe: describe, peers: peers}
	// lru.New fails only for a size below 1.
	x.cache, _ = lru.New[clusterapi.Cid, ContentInfo](maxCachedContents)
	x.method = link.NewMethod(peers, "/node/contents", contentsTimeout, x.handleRequest)
	return x
}

func (x *contentIndex) handleRequest(ctx context.Context,
	cids []clusterapi.Cid) (map[clusterapi.Cid]ContentInfo, error) {
	found, _ := x.describeLocal(ctx, cids)
	return found, nil
}

// Describe describes the content of the CIDs, and omits unknown ones. It waits at most a second for
// other members.
func (x *contentIndex) Describe(ctx context.Context,
	cids []clusterapi.Cid) map[clusterapi.Cid]ContentInfo {
	found, missing := x.describeLocal(ctx, cids)
	missing = missing[:min(len(missing), maxCids)]
	if len(missing) == 0 {
		return found
	}
	x.callMembers(ctx, missing, found)
	return found
}

// callMembers requests descriptions of the missing CIDs from other members, and adds them to the
// map found. It stops waiting as soon as all CIDs are described.
func (x *contentIndex) callMembers(ctx context.Context, missing []clusterapi.Cid,
	found map[clusterapi.Cid]ContentInfo) {
	// If listing the members fails, none is called and the CIDs stay unknown.
	members, _ := x.peers.MemberNames(ctx)
	delete(members, x.peers.ID())
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var mu sync.Mutex
	var calls sync.WaitGroup
	for id := range members {
		calls.Go(func() {
			// A failed request counts as an empty reply.
			reply, _ := x.method.Call(ctx, id, missing)
			mu.Lock()
			defer mu.Unlock()
			if x.mergeReply(reply, missing, found) {
				cancel()
			}
		})
	}
	calls.Wait()
}

// mergeReply adds a member's descriptions to the map found and to the cache. It reports whether all
// requested CIDs now have a description.
func (x *contentIndex) mergeReply(reply map[clusterapi.Cid]ContentInfo, requested []clusterapi.Cid,
	found map[clusterapi.Cid]ContentInfo) (complete bool) {
	complete = true
	for _, c := range requested {
		if about, ok := reply[c]; ok {
			found[c] = about
			x.cache.Add(c, about)
		}
		_, known := found[c]
		complete = complete && known
	}
	return complete
}

// describeLocal describes CIDs from the cache and from this peer's blocks. It also returns the CIDs
// that it cannot describe.
func (x *contentIndex) describeLocal(ctx context.Context,
	cids []clusterapi.Cid) (found map[clusterapi.Cid]ContentInfo, missing []clusterapi.Cid) {
	found = make(map[clusterapi.Cid]ContentInfo, len(cids))
	for _, c := range cids {
		about, ok := x.cache.Get(c)
		if !ok {
			about.Bytes, about.Kind, ok = x.describe(ctx, c)
			if ok {
				x.cache.Add(c, about)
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

// Describe returns the size and the kind of the content below a CID. The kind is "file", "folder",
// "website" (a folder with an index.html) or "data". Describe reads only the root block; known is
// false if that block is missing on this peer.
func (b nodeBlocks) Describe(ctx context.Context,
	c clusterapi.Cid) (bytes uint64, kind string, known bool) {
	block, err := b.node.Blockstore.Get(ctx, c.Cid)
	if err != nil {
		return 0, "", false
	}
	switch c.Cid.Type() {
	case cid.Raw:
		return uint64(len(block.RawData())), "file", true
	case cid.DagProtobuf:
		return describeUnixFS(block)
	}
	return 0, "data", true // other codecs do not record the size of linked blocks
}

func describeUnixFS(block blocks.Block) (bytes uint64, kind string, known bool) {
	root, err := merkledag.DecodeProtobufBlock(block)
	if err != nil {
		return 0, "", false
	}
	bytes, err = root.Size()
	if err != nil {
		return 0, "", false
	}
	node, err := unixfs.ExtractFSNode(root)
	if err != nil {
		return bytes, "data", true
	}
	if node.IsDir() {
		for _, link := range root.Links() {
			if link.Name == "index.html" {
				return bytes, "website", true
			}
		}
		return bytes, "folder", true
	}
	if node.Type() != unixfs.TFile && node.Type() != unixfs.TRaw {
		return bytes, "data", true
	}
	return node.FileSize(), "file", true
}
